/* size.h - format and parse sizes in binary units. */
#ifndef HF_BASE_SIZE_H
#define HF_BASE_SIZE_H

struct hf_size {
    char text[32];
};

/* Uses the largest unit that fits and at most one decimal: "512 B", "16 MiB", "1.5 GiB". */
struct hf_size hf_size(double bytes);

/* Rounds up instead of to the nearest tenth, so that a requirement is never understated. */
struct hf_size hf_size_up(double bytes);

/* Returns the bytes in a database setting such as '8GB' or 512M. A number without a unit is
 * multiplied by default_unit. */
double hf_size_parse(const char *text, double default_unit);

#endif
