/* reserve.h - keeps a little space in /run, so that a failover works when /run is full. */
#ifndef HF_DRIVER_SERVER_RESERVE_H
#define HF_DRIVER_SERVER_RESERVE_H

/* Creates what is missing of the reserve, as far as there is space. */
void hf_reserve_fill(void);

/* Calls `attempt`, which writes a file in /run and returns 0 or a negative errno. After -ENOSPC it
 * is called again with more of the reserve released. Returns the last result. Only root can use the
 * reserve. */
int hf_reserve_write(int (*attempt)(void *argument), void *argument);

#endif
