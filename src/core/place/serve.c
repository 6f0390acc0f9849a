/*
 * Level 1: serve as many as possible, class by class. First the hope that everything fits; then a
 * class at a time, each with the number that those before it can not do without.
 */

#include <string.h>

#include "core/place/impl.h"

static unsigned left_out(const struct hf_place_workspace *ws, unsigned c)
{
    return ws->model.class_size[c] - (unsigned)ws->values.served[c];
}

/* Is one more of class c possible at all? The whole search, for a while. */
static enum hf_place_answer one_more(struct hf_place_workspace *ws, unsigned c, uint64_t steps)
{
    hf_place_limits_init(ws);
    ws->limits.n_classes = c + 1;
    ws->limits.left_out[c]--;
    enum hf_place_answer answer = hf_place_decide(ws, HF_PLACE_GOAL_SERVE, c, steps);
    if (answer == HF_PLACE_FOUND) {
        (void)hf_place_adopt(ws, ws->found);
    }
    return answer;
}

/* The least that the relaxation leaves out of class c: what is below is impossible. */
static unsigned least_left_out(struct hf_place_workspace *ws, unsigned c, unsigned low,
                               uint64_t stop)
{
    unsigned high = left_out(ws, c) - 1; /* one_more() asks about this */

    while (low < high && ws->steps < stop) {
        unsigned middle = low + (high - low) / 2;
        hf_place_limits_init(ws);
        ws->limits.n_classes = c + 1;
        ws->limits.left_out[c] = (uint16_t)middle;
        if (hf_place_bound_root(ws, HF_PLACE_GOAL_SERVE, c)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* One more and one more by local search, until that takes longer than `patience`. */
static void walk_up(struct hf_place_workspace *ws, unsigned c, unsigned least, uint64_t patience,
                    uint64_t stop)
{
    hf_place_limits_init(ws);
    ws->limits.n_classes = c + 1;
    hf_place_walk_begin(ws);
    while (left_out(ws, c) > least && ws->steps < stop) {
        uint64_t left = stop - ws->steps;
        hf_place_limits_init(ws);
        ws->limits.n_classes = c + 1;
        ws->limits.left_out[c]--;
        if (!hf_place_walk(ws, patience < left ? patience : left) ||
            !hf_place_adopt(ws, ws->found)) {
            return;
        }
    }
}

/* Serve as many of class c as can be found. Returns the proved least number left out. */
static unsigned serve_class(struct hf_place_workspace *ws, unsigned c, uint64_t steps)
{
    uint64_t stop = ws->steps + steps;
    uint64_t slice = 500 + 4 * (uint64_t)ws->model.n_instances * ws->model.n_nodes;

    hf_place_greedy_class(ws, c);
    if (left_out(ws, c) == 0 || hf_place_steps_left(ws) == 0) {
        return 0;
    }
    unsigned least = hf_place_least_by_volume(ws, c);
    for (unsigned round = 0; left_out(ws, c) > least && ws->steps < stop;) {
        if (round > 0 || !hf_place_is_small(ws)) {
            walk_up(ws, c, least, 8 * (slice << round), stop);
        }
        if (left_out(ws, c) == least || ws->steps >= stop) {
            break;
        }
        enum hf_place_answer answer = one_more(ws, c, 3 * (slice << round));
        if (answer == HF_PLACE_NO) {
            return left_out(ws, c);
        }
        if (answer == HF_PLACE_FOUND || hf_place_improve(ws, HF_PLACE_AIM_SERVE, c + 1, slice)) {
            continue;
        }
        if (round++ == 1) {
            least = least_left_out(ws, c, least, stop);
        }
    }
    return least;
}

/* Does everything fit? Most often it does, and a few moves are enough. */
static bool serve_all(struct hf_place_workspace *ws, uint64_t steps)
{
    uint64_t slice = 200 + 8 * (uint64_t)ws->model.n_instances * ws->model.n_nodes;

    hf_place_limits_init(ws);
    memset(ws->limits.left_out, 0, sizeof(ws->limits.left_out));
    hf_place_filter_clear(ws);
    return hf_place_search(ws, slice < steps ? slice : steps) == HF_PLACE_FOUND &&
           hf_place_adopt(ws, ws->found);
}

static void prove(struct hf_place_workspace *ws, struct hf_place_result *result, unsigned c,
                  unsigned least)
{
    unsigned served = ws->model.class_size[c] - least;

    result->served_bound[c] = (uint16_t)served;
    if (result->n_classes_proved == c && ws->values.served[c] == served) {
        result->n_classes_proved++;
    }
}

void hf_place_level_serve(struct hf_place_workspace *ws, struct hf_place_result *result)
{
    unsigned n_classes = ws->model.n_classes;
    uint64_t budget = hf_place_steps_left(ws) / 2;

    result->n_classes_proved = 0;
    if (n_classes == 0) {
        return;
    }
    if (serve_all(ws, budget / 2)) {
        for (unsigned c = 0; c < n_classes; c++) {
            prove(ws, result, c, 0);
        }
        return;
    }
    uint64_t stop = ws->steps + budget;
    for (unsigned c = 0; c < n_classes; c++) {
        uint64_t left = stop > ws->steps ? stop - ws->steps : 0;
        prove(ws, result, c, serve_class(ws, c, left / (n_classes - c < 3 ? n_classes - c : 3)));
    }
}
