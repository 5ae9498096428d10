#pragma once

/* Prints the version of the loaded library, and returns the exit status. */
int print_version(void);
