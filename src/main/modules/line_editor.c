/* zklua.line_editor: a line of the console as GNU readline edits it, for lua/zklua/cli/console.
 *
 * The library is loaded when the console begins, where it is installed; without it, `load` says so
 * and the terminal edits lines itself. It is never linked: its licence would become the program's.
 *
 * Readline never waits here. The event loop tells when there is something to read, `read` hands
 * that over, and returns what has come of it. So nothing calls back into Lua, and sessions live on
 * while somebody types. The process has one terminal, hence one editor. */
#define _POSIX_C_SOURCE 200809L /* setlocale and poll */

#include <dlfcn.h>
#include <langinfo.h>
#include <lauxlib.h>
#include <locale.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

int luaopen_zklua_line_editor(lua_State *L);

static const char library_name[] = "libreadline.so.8";

/* Bytes taken at a time: a flood of input must not keep the sessions waiting. */
enum { BURST_MAX = 4096 };

typedef int command(int count, int key);

/* What we use of it, by the names that it has there. */
static struct {
    void (*rl_callback_handler_install)(const char *prompt, void (*on_line)(char *line));
    void (*rl_callback_handler_remove)(void);
    void (*rl_callback_read_char)(void);
    void (*rl_callback_sigcleanup)(void);
    void (*rl_free_line_state)(void);
    void (*rl_clear_visible_line)(void);
    int (*rl_on_new_line)(void);
    void (*rl_redisplay)(void);
    void (*rl_resize_terminal)(void);
    void (*rl_prep_terminal)(int meta);
    void (*rl_deprep_terminal)(void);
    void (*rl_reset_screen_size)(void);
    int (*rl_set_prompt)(const char *prompt);
    int (*rl_bind_key)(int key, command *function);
    int (*rl_initialize)(void);
    int (*rl_begin_undo_group)(void);
    int (*rl_end_undo_group)(void);
    int (*rl_delete_text)(int from, int to);
    int (*rl_insert_text)(const char *text);
    void (*add_history)(const char *line);
    const char **rl_readline_name;
    char **rl_line_buffer;
    int *rl_point;
    int *rl_end;
    int *rl_catch_signals;
    int *rl_catch_sigwinch;
    int *rl_change_environment;
} rl;

#define SYMBOL(name) { #name, offsetof(typeof(rl), name) }
static const struct {
    const char *name;
    size_t offset;
} symbols[] = {
    SYMBOL(rl_callback_handler_install),
    SYMBOL(rl_callback_handler_remove),
    SYMBOL(rl_callback_read_char),
    SYMBOL(rl_callback_sigcleanup),
    SYMBOL(rl_free_line_state),
    SYMBOL(rl_clear_visible_line),
    SYMBOL(rl_on_new_line),
    SYMBOL(rl_redisplay),
    SYMBOL(rl_prep_terminal),
    SYMBOL(rl_deprep_terminal),
    SYMBOL(rl_resize_terminal),
    SYMBOL(rl_reset_screen_size),
    SYMBOL(rl_set_prompt),
    SYMBOL(rl_bind_key),
    SYMBOL(rl_initialize),
    SYMBOL(rl_begin_undo_group),
    SYMBOL(rl_end_undo_group),
    SYMBOL(rl_delete_text),
    SYMBOL(rl_insert_text),
    SYMBOL(add_history),
    SYMBOL(rl_readline_name),
    SYMBOL(rl_line_buffer),
    SYMBOL(rl_point),
    SYMBOL(rl_end),
    SYMBOL(rl_catch_signals),
    SYMBOL(rl_catch_sigwinch),
    SYMBOL(rl_change_environment),
};

static struct {
    bool loaded;
    bool editing; /* between `start` and the end of the line: the terminal is readline's */
    bool hidden;  /* meanwhile, text is written where the line was */
    bool hinted;  /* there is something grey behind the cursor */
    bool tab;     /* it was pressed */
    bool ended;   /* the line is complete, and is: */
    char *line;   /* NULL at the end of input */
} editor;

/* ---- What readline calls. */

static void on_line(char *line)
{
    rl.rl_callback_handler_remove();
    editor.editing = false;
    editor.ended = true;
    editor.line = line;
}

static int on_tab(int count, int key)
{
    (void)count;
    (void)key;
    editor.tab = true;
    return 0;
}

/* ---- The line. */

static void erase_hint(void)
{
    if (!editor.hinted) return;
    editor.hinted = false;
    fputs("\033[K", stdout); /* the cursor stands where the hint begins */
}

/* The terminal as it was, however the program ends. */
static void give_terminal_back(void)
{
    if (!editor.editing) return;
    editor.editing = false;
    rl.rl_callback_handler_remove();
}

/* load(): true, or nil and why there is no readline. */
static int editor_load(lua_State *L)
{
    void *library = dlopen(library_name, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        lua_pushnil(L);
        lua_pushfstring(L,
                        "GNU readline is not installed or cannot be loaded (Debian: apt install "
                        "libreadline8): %s",
                        dlerror());
        return 2;
    }
    for (size_t i = 0; i < sizeof(symbols) / sizeof(symbols[0]); i++) {
        void *address = dlsym(library, symbols[i].name);
        if (address == NULL) {
            lua_pushnil(L);
            lua_pushfstring(L, "the installed readline lacks %s; install version 8.0 or later",
                            symbols[i].name);
            return 2;
        }
        memcpy((char *)&rl + symbols[i].offset, &address, sizeof(address));
    }
    /* Who names no character set has a terminal that knows UTF-8, these days. */
    if (setlocale(LC_CTYPE, "") == NULL || strcmp(nl_langinfo(CODESET), "ANSI_X3.4-1968") == 0) {
        setlocale(LC_CTYPE, "C.UTF-8");
    }
    *rl.rl_readline_name = "zklua"; /* for `$if zklua` in an inputrc */
    *rl.rl_catch_signals = 0;       /* main/interrupt.c does */
    *rl.rl_catch_sigwinch = 0;      /* the event loop does */
    *rl.rl_change_environment = 0;  /* children see the terminal themselves */
    rl.rl_initialize();
    rl.rl_bind_key('\t', on_tab);
    if (!editor.loaded) atexit(give_terminal_back);
    editor.loaded = true;
    lua_pushboolean(L, 1);
    return 1;
}

/* start(prompt): an empty line. */
static int editor_start(lua_State *L)
{
    const char *prompt = luaL_checkstring(L, 1);
    luaL_argcheck(L, editor.loaded && !editor.editing, 1,
                  "readline is not loaded, or is already reading");
    rl.rl_reset_screen_size(); /* it may have changed while nobody listened */
    editor.hinted = editor.hidden = editor.tab = false;
    editor.editing = true;
    rl.rl_callback_handler_install(prompt, on_line);
    return 0;
}

static bool is_readable(void)
{
    struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
    return poll(&input, 1, 0) > 0;
}

/* read(): takes in what was typed. Returns nothing, or what is to be done: "line" and its text,
 * "tab", or "end" when there will be no more. */
static int editor_read(lua_State *L)
{
    if (!editor.editing) return 0;
    erase_hint();
    editor.tab = false;
    for (int i = 0; i < BURST_MAX && editor.editing && !editor.tab && is_readable(); i++) {
        rl.rl_callback_read_char();
    }
    if (!editor.ended) {
        if (!editor.tab) return 0;
        lua_pushliteral(L, "tab");
        return 1;
    }
    editor.ended = false;
    lua_pushstring(L, editor.line != NULL ? "line" : "end");
    if (editor.line == NULL) return 1;
    char *line = editor.line;
    editor.line = NULL;
    lua_pushstring(L, line);
    free(line);
    return 2;
}

/* stop([text]): drops the line, which stays on the screen with `text` behind it. */
static int editor_stop(lua_State *L)
{
    if (!editor.editing) return 0;
    erase_hint();
    rl.rl_free_line_state();
    rl.rl_callback_sigcleanup(); /* also a search in the history */
    if (!editor.hidden) {
        *rl.rl_point = *rl.rl_end;
        rl.rl_redisplay();
        printf("%s\r\n", luaL_optstring(L, 1, ""));
    }
    editor.editing = false;
    rl.rl_callback_handler_remove();
    fflush(stdout);
    return 0;
}

/* hide(): takes the line off the screen, for text that comes above it. */
static int editor_hide(lua_State *L)
{
    (void)L;
    if (!editor.editing || editor.hidden) return 0;
    erase_hint();
    rl.rl_clear_visible_line();
    editor.hidden = true;
    return 0;
}

/* show(): puts it back, below what was written. */
static int editor_show(lua_State *L)
{
    (void)L;
    if (!editor.editing || !editor.hidden) return 0;
    editor.hidden = false;
    rl.rl_on_new_line();
    rl.rl_redisplay();
    return 0;
}

/* prompt(text): another one, from now on. */
static int editor_prompt(lua_State *L)
{
    const char *prompt = luaL_checkstring(L, 1);
    bool was_hidden = editor.hidden;
    if (!editor.editing) return 0;
    editor_hide(L);
    rl.rl_set_prompt(prompt);
    return was_hidden ? 0 : editor_show(L);
}

/* The terminal has another size. */
static int editor_resized(lua_State *L)
{
    (void)L;
    if (!editor.editing || editor.hidden) return 0;
    erase_hint();
    rl.rl_resize_terminal();
    return 0;
}

/* The program was stopped by Ctrl-Z and goes on: its shell has changed the terminal. */
static int editor_resumed(lua_State *L)
{
    (void)L;
    if (!editor.editing) return 0;
    rl.rl_deprep_terminal();
    rl.rl_prep_terminal(1);
    editor.hinted = false;
    if (!editor.hidden) rl.rl_on_new_line();
    rl.rl_redisplay();
    return 0;
}

/* line(): the text so far, and how many bytes of it are before the cursor. */
static int editor_line(lua_State *L)
{
    if (!editor.editing) return 0;
    lua_pushlstring(L, *rl.rl_line_buffer, (size_t)*rl.rl_end);
    lua_pushinteger(L, *rl.rl_point);
    return 2;
}

/* replace(count, text): instead of so many bytes before the cursor. One undo takes it back. */
static int editor_replace(lua_State *L)
{
    lua_Integer count = luaL_checkinteger(L, 1);
    const char *text = luaL_checkstring(L, 2);
    if (!editor.editing) return 0;
    luaL_argcheck(L, count >= 0 && count <= *rl.rl_point, 1, "count out of range");
    erase_hint();
    rl.rl_begin_undo_group();
    int from = *rl.rl_point - (int)count;
    rl.rl_delete_text(from, *rl.rl_point);
    *rl.rl_point = from;
    rl.rl_insert_text(text);
    rl.rl_end_undo_group();
    rl.rl_redisplay();
    return 0;
}

/* hint(text, columns): grey, behind the cursor, whose row has room for so many columns and one more.
 * It is gone with the next key. */
static int editor_hint(lua_State *L)
{
    const char *text = luaL_checkstring(L, 1);
    int columns = (int)luaL_checkinteger(L, 2);
    if (!editor.editing || editor.hidden) return 0;
    erase_hint();
    printf("\033[90m%s\033[0m\033[%dD", text, columns);
    fflush(stdout);
    editor.hinted = true;
    return 0;
}

/* forget(): what was typed and not yet read. No answer to a question stands there before it. */
static int forget_typed(lua_State *L)
{
    (void)L;
    tcflush(STDIN_FILENO, TCIFLUSH);
    return 0;
}

/* ---- What was typed before. */

static int history_add(lua_State *L)
{
    rl.add_history(luaL_checkstring(L, 1));
    return 0;
}

int luaopen_zklua_line_editor(lua_State *L)
{
    static const luaL_Reg functions[] = {
        { "load", editor_load },       { "start", editor_start },     { "read", editor_read },
        { "stop", editor_stop },       { "hide", editor_hide },       { "show", editor_show },
        { "prompt", editor_prompt },   { "resized", editor_resized }, { "line", editor_line },
        { "replace", editor_replace }, { "hint", editor_hint },       { "resumed", editor_resumed },
        { "remember", history_add },   { "forget", forget_typed },    { NULL, NULL },
    };
    luaL_newlib(L, functions);
    return 1;
}
