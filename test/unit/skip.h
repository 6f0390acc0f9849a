/* Skips a cmocka test. tools/check reports the reason. */
#ifndef HF_TEST_SKIP_H
#define HF_TEST_SKIP_H

#define skip_because(reason) (print_message("%s\n", reason), skip())

#endif
