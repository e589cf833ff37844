/* The reader and the writer of src/store/log.c as Lua objects, on the files of system_calls.h. */
#include "store/internal.h"

#include <stdio.h>
#include <string.h>

#include "binding/objects.h"
#include "binding/records.h"
#include "binding/system_calls.h"

#define READER "zklua.testing.log_reader"
#define WRITER "zklua.testing.log_writer"

struct log_object {
    struct zkl_testing_allocator allocator;
    struct zkl_place place;
    struct zkl_log_reader reader;
    struct zkl_log writer;
};

/* The directory is at index 1. The reader and the writer start with garbage, as on a stack. */
static struct log_object *new_object(lua_State *L, const char *metatable)
{
    const char *directory = luaL_checkstring(L, 1);
    struct log_object *object = lua_newuserdata(L, sizeof *object);
    memset(object, 0, sizeof *object);
    memset(&object->reader, 0x5e, sizeof object->reader);
    memset(&object->writer, 0x01, sizeof object->writer);
    object->place.allocator = zkl_testing_hook(&object->allocator);
    object->place.files = zkl_testing_hooked_files(L, false);
    snprintf(object->place.log, sizeof object->place.log, "%s", directory);
    snprintf(object->place.data, sizeof object->place.data, "%s/snapshots", directory);
    snprintf(object->place.top, sizeof object->place.top, "%s/top", directory);
    zkl_testing_push_object(L, metatable);
    return object;
}

static struct log_object *to_object(lua_State *L, const char *metatable)
{
    zkl_testing_hooked_files(L, false);
    return luaL_checkudata(L, 1, metatable);
}

static int64_t to_number(lua_State *L, int index)
{
    return (int64_t)luaL_checknumber(L, index);
}

static int push_number(lua_State *L, int64_t number)
{
    lua_pushnumber(L, (lua_Number)number);
    return 1;
}

/* --- reading -------------------------------------------------------------------------------- */

/* reader(directory, zxid): the reader, and 0 or -errno */
static int reader_new(lua_State *L)
{
    int64_t zxid = to_number(L, 2);
    struct log_object *object = new_object(L, READER);
    return 1 + push_number(L, zkl_log_reader_open(&object->reader, &object->place, zxid));
}

/* next(): the step, its offset, the next offset, and the zxid and payload, reason, or -errno */
static int reader_next(lua_State *L)
{
    static const char *const steps[] = { "entry", "end", "invalid", "failed" };
    struct zkl_log_reader *reader = &to_object(L, READER)->reader;
    struct zkl_entry entry = { .offset = -1 };
    enum zkl_step step = zkl_log_reader_next(reader, &entry);
    int top = lua_gettop(L);
    lua_pushstring(L, steps[step]);
    push_number(L, entry.offset);
    push_number(L, reader->at);
    if (step == ZKL_STEP_INVALID) lua_pushstring(L, reader->wrong);
    if (step == ZKL_STEP_FAILED) push_number(L, reader->error);
    if (step == ZKL_STEP_ENTRY) {
        push_number(L, entry.zxid);
        lua_pushlstring(L, (const char *)entry.payload.base, entry.payload.size);
    }
    return lua_gettop(L) - top;
}

/* view(offset, size): the bytes, or -errno */
static int reader_view(lua_State *L)
{
    struct zkl_log_reader *reader = &to_object(L, READER)->reader;
    size_t size = (size_t)to_number(L, 3);
    const uint8_t *bytes = zkl_log_reader_view(reader, to_number(L, 2), size);
    if (bytes == NULL) return push_number(L, reader->error);
    lua_pushlstring(L, (const char *)bytes, size);
    return 1;
}

/* blank(offset, end): 1, 0 or -errno, and the offset of the first other byte, or -1 */
static int reader_blank(lua_State *L)
{
    struct zkl_log_reader *reader = &to_object(L, READER)->reader;
    int64_t found = -1;
    push_number(L, zkl_log_reader_blank(reader, to_number(L, 2), to_number(L, 3), &found));
    return 1 + push_number(L, found);
}

static int reader_close(lua_State *L)
{
    zkl_log_reader_close(&to_object(L, READER)->reader);
    return 0;
}

/* repeats(payload, zxid, last) */
static int entry_repeats(lua_State *L)
{
    const struct zkl_entry entry = { 0, to_number(L, 2), zkl_testing_to_guarded(L, 1) };
    lua_pushboolean(L, zkl_entry_repeats(&entry, to_number(L, 3)));
    return 1;
}

/* --- writing -------------------------------------------------------------------------------- */

/* writer(directory, preallocate_bytes, log_bytes_max) */
static int writer_new(lua_State *L)
{
    const struct zkl_store_options options = { .preallocate_bytes = to_number(L, 2),
                                               .log_bytes_max = to_number(L, 3) };
    struct log_object *object = new_object(L, WRITER);
    zkl_log_init(&object->writer, &object->place, &options);
    return 1;
}

/* write(header .. entries, zxid): 0 or -errno, and whether the write may be repeated */
static int writer_write(lua_State *L)
{
    struct zkl_log *log = &to_object(L, WRITER)->writer;
    struct zkl_slice bytes = zkl_testing_to_guarded(L, 2);
    push_number(L, zkl_log_write(log, bytes.base + ZKL_LOG_HEADER_SIZE,
                                 bytes.size - ZKL_LOG_HEADER_SIZE, to_number(L, 3)));
    lua_pushboolean(L, log->full);
    return 2;
}

/* position(): the zxid in the log's name and the end of its durable entries, for the watermark */
static int writer_position(lua_State *L)
{
    const struct zkl_log *log = &to_object(L, WRITER)->writer;
    push_number(L, log->first_zxid);
    return 1 + push_number(L, log->position);
}

/* resume(first_zxid, position) */
static int writer_resume(lua_State *L)
{
    zkl_log_resume(&to_object(L, WRITER)->writer, to_number(L, 2), to_number(L, 3));
    return 0;
}

static int writer_finish(lua_State *L)
{
    zkl_log_finish(&to_object(L, WRITER)->writer);
    return 0;
}

static int writer_abandon(lua_State *L)
{
    zkl_log_abandon(&to_object(L, WRITER)->writer);
    return 0;
}

/* entry(payload, room): its entry, appended to a buffer with so many free bytes, and the size and
 * zxid that are read back from the entry */
static int make_entry(lua_State *L)
{
    struct zkl_testing_allocator memory = { 0 };
    struct zkl_allocator allocator = zkl_testing_hook(&memory);
    struct zkl_buffer buffer;
    zkl_buffer_init(&buffer, &allocator);
    size_t room = (size_t)to_number(L, 2);
    if (!zkl_buffer_reserve(&buffer, room)) return 0;
    size_t used = buffer.capacity - room;
    zkl_buffer_commit(&buffer, used);
    if (!zkl_log_append(&buffer, zkl_testing_to_guarded(L, 1))) return 0;
    const uint8_t *bytes = zkl_buffer_start(&buffer) + used;
    lua_pushlstring(L, (const char *)bytes, zkl_buffer_size(&buffer) - used);
    push_number(L, (int64_t)zkl_log_entry_size(bytes));
    push_number(L, zkl_log_entry_zxid(bytes));
    zkl_buffer_free(&buffer);
    return 3;
}

int zkl_testing_open_log_file(lua_State *L)
{
    static const luaL_Reg reader_methods[] = {
        { "next", reader_next },
        { "view", reader_view },
        { "blank", reader_blank },
        { "close", reader_close },
        { "memory", zkl_testing_object_memory },
        { "fail", zkl_testing_object_fail },
        { NULL, NULL },
    };
    static const luaL_Reg writer_methods[] = {
        { "write", writer_write },   { "position", writer_position }, { "resume", writer_resume },
        { "finish", writer_finish }, { "abandon", writer_abandon },   { NULL, NULL },
    };
    static const luaL_Reg functions[] = {
        { "reader", reader_new }, { "repeats", entry_repeats },
        { "writer", writer_new }, { "entry", make_entry },
        { NULL, NULL },
    };
    zkl_testing_define(L, READER, reader_methods, reader_close);
    zkl_testing_define(L, WRITER, writer_methods, writer_abandon);
    lua_newtable(L);
    luaL_setfuncs(L, functions, 0);
    return 1;
}
