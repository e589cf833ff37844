/* multi and multiRead: records with a header each, and an end header with `done` set.
 *
 * What ends the list is `done`, never the type: the result of a failed operation has
 * the type of the end header. Our vectors hold the list without its end header, so
 * that they grow at the end; reading has checked every record in them. */
#include "wire/reader.h"
#include "wire/writer.h"

enum { HEADER_SIZE = 9 };

struct header {
    int32_t op;
    bool done;
    int32_t code;
};

static void write_header(struct zkl_writer *writer, int32_t op, bool done, int32_t code)
{
    uint8_t *at = zkl_room(writer, HEADER_SIZE);
    if (at == NULL) return;
    zkl_store_i32(at, op);
    at[4] = done;
    zkl_store_i32(at + 5, code);
}

static bool read_header(struct zkl_reader *reader, struct header *header)
{
    const uint8_t *at = zkl_take(reader, HEADER_SIZE);
    if (at == NULL) return false;
    header->op = zkl_load_i32(at);
    header->done = at[4] != 0;
    header->code = zkl_load_i32(at + 5);
    return true;
}

/* Neither allows a multi inside, so reading goes no deeper than this. */
static bool is_operation(int32_t multi_op, int32_t op)
{
    switch (op) {
    case ZKL_OP_CREATE:
    case ZKL_OP_CREATE2:
    case ZKL_OP_CREATE_CONTAINER:
    case ZKL_OP_CREATE_TTL:
    case ZKL_OP_DELETE:
    case ZKL_OP_SET_DATA:
    case ZKL_OP_CHECK:
        return multi_op == ZKL_OP_MULTI;
    case ZKL_OP_GET_DATA:
    case ZKL_OP_GET_CHILDREN:
        return multi_op == ZKL_OP_MULTI_READ;
    default:
        return false;
    }
}

/* Containers and nodes with a ttl are answered as create2. */
static bool is_result(int32_t multi_op, int32_t op)
{
    return op == ZKL_OP_ERROR || (is_operation(multi_op, op) && op != ZKL_OP_CREATE_CONTAINER &&
                                  op != ZKL_OP_CREATE_TTL);
}

void zkl_write_multi(struct zkl_writer *writer, const struct zkl_vector *records)
{
    if (records->count > 0) zkl_write_raw(writer, records->base, records->size);
    write_header(writer, ZKL_OP_ERROR, true, -1);
}

void zkl_multi_write_operation(struct zkl_writer *writer, const struct zkl_request *operation)
{
    ZKL_ASSERT(is_operation(ZKL_OP_MULTI, operation->op) ||
               is_operation(ZKL_OP_MULTI_READ, operation->op));
    write_header(writer, operation->op, false, -1);
    zkl_request_write(writer, operation);
}

void zkl_multi_write_result(struct zkl_writer *writer, const struct zkl_result *result)
{
    int32_t op = result->op;
    if (op == ZKL_OP_CREATE_CONTAINER || op == ZKL_OP_CREATE_TTL) op = ZKL_OP_CREATE2;
    ZKL_ASSERT(is_result(ZKL_OP_MULTI, op) || is_result(ZKL_OP_MULTI_READ, op));
    write_header(writer, op, false, op == ZKL_OP_ERROR ? result->number : 0);
    zkl_result_write(writer, result);
}

/* ClickHouse Keeper answers a failed read with the read's own opcode, the code in the header, and no
 * record. Callers get it in ZooKeeper's form. */
static void read_result(struct zkl_reader *reader, const struct header *header,
                        struct zkl_result *result)
{
    if (header->code != ZKL_CODE_OK && is_operation(ZKL_OP_MULTI_READ, header->op)) {
        *result = (struct zkl_result) { .op = ZKL_OP_ERROR, .number = header->code };
    } else {
        zkl_result_read(reader, header->op, result);
    }
}

/* The records that have passed, or nothing after a failure. The loop is bounded by the frame: each turn
 * takes a header off it. */
static struct zkl_vector read_records(struct zkl_reader *reader, int32_t op, bool are_results)
{
    const uint8_t *start = reader->at, *at = start;
    struct header header;
    int32_t count = 0;
    while (read_header(reader, &header) && !header.done) {
        struct zkl_request operation;
        struct zkl_result result;
        if (!(are_results ? is_result(op, header.op) : is_operation(op, header.op))) {
            reader->failed = true;
        } else if (are_results) {
            read_result(reader, &header, &result);
        } else {
            zkl_request_read(reader, header.op, &operation);
        }
        if (reader->failed) break;
        at = reader->at;
        count++;
    }
    if (reader->failed) return (struct zkl_vector) { NULL, 0, 0 };
    return (struct zkl_vector) { start, (size_t)(at - start), count };
}

struct zkl_vector zkl_read_operations(struct zkl_reader *reader, int32_t op)
{
    return read_records(reader, op, false);
}

struct zkl_vector zkl_read_results(struct zkl_reader *reader, int32_t op)
{
    return read_records(reader, op, true);
}

/* A reader behind the header of the next record. */
static struct zkl_reader open_record(const struct zkl_vector *vector, struct header *header)
{
    struct zkl_reader reader = zkl_vector_reader(vector);
    ZKL_ASSERT(read_header(&reader, header) && !header->done);
    return reader;
}

bool zkl_multi_next_operation(struct zkl_vector *operations, struct zkl_request *operation)
{
    if (operations->count <= 0) return false;
    struct header header;
    struct zkl_reader reader = open_record(operations, &header);
    zkl_request_read(&reader, header.op, operation);
    zkl_vector_advance(operations, &reader);
    return true;
}

bool zkl_multi_next_result(struct zkl_vector *results, struct zkl_result *result)
{
    if (results->count <= 0) return false;
    struct header header;
    struct zkl_reader reader = open_record(results, &header);
    read_result(&reader, &header, result);
    zkl_vector_advance(results, &reader);
    return true;
}
