/* See spares.h. */
#include "server/transactions/spares.h"

#include "base/memory.h"
#include "base/poison.h"
#include "server/transactions/prep.h"

/* Overlays the start of a freed proposal. */
struct zkl_spare {
    struct zkl_spare *next;
    uint8_t *payload;
    size_t capacity;
};

enum { PROPOSAL_SIZE = sizeof(struct zkl_proposal) };

struct zkl_proposal *zkl_spares_take(struct zkl_spares *spares,
                                     const struct zkl_allocator *allocator, uint8_t **payload,
                                     size_t *capacity)
{
    struct zkl_spare *spare = spares->top;
    *payload = spare != NULL ? spare->payload : NULL;
    *capacity = spare != NULL ? spare->capacity : 0;
    if (spare == NULL) return zkl_allocate(allocator, PROPOSAL_SIZE);
    spares->top = spare->next;
    spares->bytes -= PROPOSAL_SIZE + spare->capacity;
    ZKL_UNPOISON(spare, PROPOSAL_SIZE);
    ZKL_UNPOISON(spare->payload, spare->capacity);
    zkl_prefetch_block(spare->payload, spare->capacity);
    zkl_prefetch_block(spare->next, PROPOSAL_SIZE);
    return (void *)spare;
}

void zkl_spares_give_back(struct zkl_spares *spares, const struct zkl_allocator *allocator,
                          struct zkl_proposal *proposal, uint64_t bytes_max)
{
    uint8_t *payload = proposal->payload;
    size_t capacity = proposal->payload_capacity;
    size_t bytes = spares->bytes + PROPOSAL_SIZE + capacity;
    if (capacity > ZKL_SPARE_PAYLOAD_MAX || bytes > bytes_max) {
        zkl_release(allocator, payload, capacity);
        zkl_release(allocator, proposal, PROPOSAL_SIZE);
        return;
    }
    struct zkl_spare *spare = (void *)proposal;
    *spare = (struct zkl_spare) { spares->top, payload, capacity };
    spares->top = spare;
    spares->bytes = bytes;
    ZKL_POISON(spare + 1, PROPOSAL_SIZE - sizeof *spare);
    ZKL_POISON(payload, capacity);
}

void zkl_spares_free(struct zkl_spares *spares, const struct zkl_allocator *allocator)
{
    while (spares->top != NULL) {
        uint8_t *payload;
        size_t capacity;
        struct zkl_proposal *proposal = zkl_spares_take(spares, allocator, &payload, &capacity);
        zkl_release(allocator, payload, capacity);
        zkl_release(allocator, proposal, PROPOSAL_SIZE);
    }
}
