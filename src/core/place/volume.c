/* What follows from sums of demands, wherever the instances are. */

#include "core/place/impl.h"

/* The members of a class that some node could have, into ws->order: least need of r first. */
static unsigned order_by_need(struct hf_place_workspace *ws, unsigned cls, unsigned r)
{
    const struct hf_place_model *m = &ws->model;
    unsigned length = 0;

    for (unsigned i = 0; i < m->n_instances; i++) {
        if (m->cls[i] == cls && m->domain[i]) {
            ws->order[length++] = (uint16_t)i;
        }
    }
    for (unsigned gap = length; gap > 1;) { /* Shell's sort */
        gap = (gap + 1) / 3;
        for (unsigned k = gap; k < length; k++) {
            uint16_t i = ws->order[k];
            unsigned j = k;
            for (; j >= gap && m->need[ws->order[j - gap]][r] > m->need[i][r]; j -= gap) {
                ws->order[j] = ws->order[j - gap];
            }
            ws->order[j] = i;
        }
    }
    ws->steps += m->n_instances / 8 + length;
    return length;
}

/* How many of a class fit into all there is of r, when the smallest of every class are served. */
static unsigned most_by(struct hf_place_workspace *ws, unsigned cls, unsigned r)
{
    const struct hf_place_model *m = &ws->model;
    int64_t room = 0;
    unsigned count = 0;

    for (uint64_t left = m->up; left; left &= left - 1) {
        room += m->problem->nodes[hf_place_first(left)].cap[r];
    }
    for (unsigned i = 0; i < m->n_instances; i++) {
        unsigned c = m->cls[i];
        room -= c < cls && ws->values.served[c] == m->class_size[c] ? m->need[i][r] : 0;
    }
    for (unsigned c = 0; c < cls; c++) {
        unsigned served = ws->values.served[c];
        if (served == 0 || served == m->class_size[c]) {
            continue;
        }
        (void)order_by_need(ws, c, r);
        for (unsigned k = 0; k < served; k++) {
            room -= m->need[ws->order[k]][r];
        }
    }
    unsigned length = order_by_need(ws, cls, r);
    for (; count < length && m->need[ws->order[count]][r] <= room; count++) {
        room -= m->need[ws->order[count]][r];
    }
    return count;
}

/* So many of a class are left out at least, while those before it are served as in the best. */
unsigned hf_place_least_by_volume(struct hf_place_workspace *ws, unsigned cls)
{
    unsigned most = ws->model.class_size[cls];

    for (unsigned r = 0; r < ws->model.n_resources; r++) {
        unsigned count = most_by(ws, cls, r);
        most = count < most ? count : most;
    }
    return ws->model.class_size[cls] - most;
}
