/* Preloaded into a node: its wall clock is off by what a mapped file says, in nanoseconds, at this very moment.
 * The monotonic clocks are left alone, and the uptime has its own offset. Without the file, or with one that cannot be mapped, nothing is changed. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* The offset, and how often a wall clock was read while it was not zero: the drill's proof that it was. */
struct skew {
    _Atomic int64_t offset_ns;
    _Atomic int64_t readings;
    _Atomic int64_t uptime_ns;
};

static struct skew *skew;
static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("SKEW_FILE");
    real_clock_gettime = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    if (path == NULL) return;
    int file = open(path, O_RDWR | O_CLOEXEC);
    if (file < 0) return;
    void *mapped = mmap(NULL, sizeof(struct skew), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
    if (mapped != MAP_FAILED) skew = mapped;
}

int clock_gettime(clockid_t clock, struct timespec *out) {
    /* Called before the constructor by other libraries' own. */
    int status = real_clock_gettime != NULL ? real_clock_gettime(clock, out)
                                            : (int)syscall(SYS_clock_gettime, clock, out);
    if (status != 0 || skew == NULL) return status;
    int wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    int64_t offset = wall ? skew->offset_ns : clock == CLOCK_BOOTTIME ? skew->uptime_ns : 0;
    if (offset == 0) return status;
    if (wall) skew->readings++;
    int64_t seconds = offset / 1000000000, nanoseconds = out->tv_nsec + offset % 1000000000;
    if (nanoseconds >= 1000000000) { seconds++; nanoseconds -= 1000000000; }
    if (nanoseconds < 0) { seconds--; nanoseconds += 1000000000; }
    out->tv_sec += seconds;
    out->tv_nsec = nanoseconds;
    return status;
}

int gettimeofday(struct timeval *restrict out, void *restrict zone) {
    struct timespec now;
    (void)zone;
    if (out == NULL) return 0;
    int status = clock_gettime(CLOCK_REALTIME, &now);
    out->tv_sec = now.tv_sec;
    out->tv_usec = now.tv_nsec / 1000;
    return status;
}

time_t time(time_t *out) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL) *out = now.tv_sec;
    return now.tv_sec;
}
