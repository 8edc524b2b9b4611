/* Usage: time-test FILE NAME COMMAND...
 *
 * Runs a test, and appends its processor seconds, its wall seconds and NAME to FILE. A shell's `time` would miss the processes whose
 * parents were killed, such as a browser under its driver, so this program adopts them. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static double seconds(struct timeval time) { return time.tv_sec + time.tv_usec / 1e6; }

int main(int count, char **arguments) {
    if (count < 4) {
        fputs("usage: time-test FILE NAME COMMAND...\n", stderr);
        return 2;
    }
    double began = now();
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t test = fork();
    if (test == 0) execvp(arguments[3], arguments + 3);
    if (test <= 0) {
        perror(arguments[3]);
        return 127;
    }
    /* A test that is terminated for taking too long is timed too. */
    signal(SIGTERM, SIG_IGN);
    int status;
    for (pid_t ended = 0; ended != test;) {
        ended = wait(&status);
        if (ended < 0 && errno != EINTR) {
            perror("wait");
            return 127;
        }
    }
    while (waitpid(-1, NULL, WNOHANG) > 0) {}

    struct rusage usage;
    getrusage(RUSAGE_CHILDREN, &usage);
    FILE *file = fopen(arguments[1], "a");
    if (file == NULL) {
        perror(arguments[1]);
        return 127;
    }
    fprintf(file, "%.2f %.2f %s\n", seconds(usage.ru_utime) + seconds(usage.ru_stime), now() - began, arguments[2]);
    fclose(file);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
