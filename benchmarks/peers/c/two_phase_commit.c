/* Breadth-first search of two-phase commit, written for this one model and one core.
 *
 * It measures what the hardware allows. A state is one word, stored in its hash table slot. The
 * table is presized and uses huge pages, self-loops are dropped before hashing, and slots are
 * prefetched in batches. It checks one invariant and stores no parents, so it cannot print a trace.
 *
 * Build with -DN=MANAGERS, at most 15.
 */
#define _GNU_SOURCE
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

/* Each resource manager has four bits: its state, and two flags for its Prepared message. */
enum { WORKING, PREPARED, COMMITTED, ABORTED, RECEIVED = 4, SENT = 8 };
enum { BATCH = 512, MAX_SUCCESSORS = 5 * 15 + 2 };

static const uint64_t OCCUPIED = 1ULL << 63, COMMIT = 1ULL << 62, ABORT = 1ULL << 61;

static uint64_t *allocate(size_t words) {
    int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    void *memory = mmap(NULL, 8 * words, PROT_READ | PROT_WRITE, flags, -1, 0);
    if (memory == MAP_FAILED) {
        perror("mmap");
        exit(1);
    }
#ifdef MADV_HUGEPAGE
    madvise(memory, 8 * words, MADV_HUGEPAGE);
#endif
    return memory;
}

static inline uint64_t home_slot(uint64_t state, int bits) {
    return (state ^ state >> 29) * 0x9E3779B97F4A7C15ULL >> (64 - bits);
}

#define STEP(expression)                                  \
    do {                                                  \
        uint64_t successor = (expression);                \
        generated++;                                      \
        if (successor != state) {                         \
            batch[size] = successor;                      \
            slots[size] = home_slot(successor, bits);     \
            __builtin_prefetch(table + slots[size]);      \
            size++;                                       \
        }                                                 \
    } while (0)

int main(void) {
    uint64_t estimate = 1, low_bits = 0;
    for (int i = 0; i < N; i++) {
        estimate *= 6;
        low_bits |= 1ULL << 4 * i;
    }
    int bits = 4;
    while (1ULL << bits < estimate * 3 / 2 + 4096) bits++;
    uint64_t mask = (1ULL << bits) - 1, all_received = low_bits * RECEIVED;
    uint64_t *table = allocate(mask + 1), *queue = allocate(2 * estimate + 4096);
    uint64_t batch[BATCH + MAX_SUCCESSORS], slots[BATCH + MAX_SUCCESSORS];
    uint64_t head = 0, tail = 0, generated = 1;

    queue[tail++] = table[home_slot(OCCUPIED, bits)] = OCCUPIED;
    while (head < tail) {
        int size = 0;
        while (head < tail && size < BATCH) {
            uint64_t state = queue[head++];
            uint64_t decided = state >> 1 & low_bits, odd = state & low_bits;
            if ((decided & ~odd) && (decided & odd)) {
                puts("violated: one manager has committed and another has aborted");
                return 12;
            }
            int is_open = !(state & (COMMIT | ABORT));
            for (int shift = 0; shift < 4 * N; shift += 4) {
                uint64_t manager = state >> shift, rest = state & ~(3ULL << shift);
                if (is_open && manager & SENT) STEP(state | (uint64_t)RECEIVED << shift);
                if ((manager & 3) == WORKING) {
                    STEP(rest | (uint64_t)(PREPARED | SENT) << shift);
                    STEP(rest | (uint64_t)ABORTED << shift);
                }
                if (state & COMMIT) STEP(rest | (uint64_t)COMMITTED << shift);
                if (state & ABORT) STEP(rest | (uint64_t)ABORTED << shift);
            }
            if (is_open && (state & all_received) == all_received) STEP(state | COMMIT);
            if (is_open) STEP(state | ABORT);
        }
        for (int i = 0; i < size; i++) {
            uint64_t slot = slots[i];
            while (table[slot] && table[slot] != batch[i]) slot = (slot + 1) & mask;
            if (!table[slot]) table[slot] = queue[tail++] = batch[i];
        }
    }
    printf("%llu distinct, %llu generated\n", (unsigned long long)tail, (unsigned long long)generated);
    return 0;
}
