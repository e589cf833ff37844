/* Text as JSON has it: for who writes millions of lines. */
#include "lua/binding.h"

#include "base/utf8.h"

static bool is_plain(uint8_t c)
{
    return c >= 0x20 && c != '"' && c != '\\' && c != 0x7F;
}

static void add_escaped(luaL_Buffer *buffer, uint8_t c)
{
    static const char digits[] = "0123456789abcdef";
    static const char letters[] = "\"\"\\\\\nn\rr\tt\bb\ff"; /* a byte, and what stands for it */
    for (size_t i = 0; i < sizeof letters - 1; i += 2) {
        if ((uint8_t)letters[i] == c) {
            luaL_addchar(buffer, '\\');
            luaL_addchar(buffer, letters[i + 1]);
            return;
        }
    }
    luaL_addlstring(buffer, "\\u00", 4);
    luaL_addchar(buffer, digits[c >> 4]);
    luaL_addchar(buffer, digits[c & 15]);
}

/* quote(text): with its quotes; nil when it is no UTF-8 */
int zkl_quote(lua_State *L)
{
    luaL_Buffer buffer;
    size_t size, done = 0;
    const char *text = luaL_checklstring(L, 1, &size);
    const uint8_t *bytes = (const uint8_t *)text;
    luaL_buffinit(L, &buffer);
    luaL_addchar(&buffer, '"');
    for (size_t i = 0; i < size;) {
        if (bytes[i] >= 0x80) {
            size_t step;
            if (zkl_utf8_decode(bytes + i, size - i, &step) < 0) return 0;
            i += step;
        } else if (is_plain(bytes[i])) {
            i++;
        } else {
            luaL_addlstring(&buffer, text + done, i - done);
            add_escaped(&buffer, bytes[i]);
            done = ++i;
        }
    }
    luaL_addlstring(&buffer, text + done, size - done);
    luaL_addchar(&buffer, '"');
    luaL_pushresult(&buffer);
    return 1;
}
