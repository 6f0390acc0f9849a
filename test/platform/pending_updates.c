/* pending_updates.c - prints the updates that `holdfast patch --dry-run` lists, without a cluster.
 */
#include <stdio.h>

#include "cli/patch/patch.h"

int main(void)
{
    json_auto_t *pending = hf_patch_pending();
    return !pending || json_dumpf(pending, stdout, 0) < 0;
}
