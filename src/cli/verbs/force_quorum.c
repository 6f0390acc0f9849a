#include "cli/force/command.h"
#include "cli/verbs.h"

int verb_force_quorum(int argc, char **argv)
{
    return hf_force_command(argc, argv);
}
