/* Preloaded into a node: its wall clock is off by what a mapped file says, in nanoseconds, at this very moment.
 * The monotonic clocks are left alone, and the uptime has its own offset. Without the file, or with one that cannot be mapped, nothing is changed.
 *
 * SKEW_BASE_SECONDS moves a whole test to another date. That is no fault, so the file times that Rust sees move too. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

#define JUMPS 1024

/* The offset, and how often a wall clock was read while it was not zero: the drill's proof that it was. */
struct skew {
    _Atomic int64_t offset_ns;
    _Atomic int64_t readings;
    _Atomic int64_t uptime_ns;
    /* A ring of the moments at which a test let time pass, each with the new offset. They date the files. */
    _Atomic int64_t jumps;
    struct { int64_t at_ms, offset_seconds; } jump[JUMPS];
};

static struct skew *skew;
static int64_t base_seconds;
static int (*real_timedwait)(pthread_cond_t *, pthread_mutex_t *, const struct timespec *);
static int (*real_clock_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void begin(void) {
    const char *path = getenv("SKEW_FILE"), *base = getenv("SKEW_BASE_SECONDS");
    if (base != NULL) base_seconds = atoll(base);
    /* Where glibc has two versions of this function, dlsym may return the obsolete one. */
    real_timedwait = dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.3.2");
    if (real_timedwait == NULL) real_timedwait = dlsym(RTLD_NEXT, "pthread_cond_timedwait");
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
    if (status != 0) return status;
    int wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    if (wall) out->tv_sec += base_seconds;
    if (skew == NULL) return status;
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

/* No time service vouches for a clock that is off. */
int adjtimex(struct timex *state) {
    if (skew != NULL && skew->offset_ns != skew->uptime_ns) return TIME_ERROR;
    return (int)syscall(SYS_adjtimex, state);
}

/* Returns the seconds that had passed when the real clock showed this time. */
static int64_t passed_at(int64_t seconds, int64_t nanoseconds) {
    int64_t count = skew != NULL ? skew->jumps : 0, ms = (seconds + base_seconds) * 1000 + nanoseconds / 1000000;
    for (int64_t n = count - 1; n >= 0 && n >= count - JUMPS; n--) {
        if (skew->jump[n % JUMPS].at_ms <= ms) return skew->jump[n % JUMPS].offset_seconds;
    }
    return 0;
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *until) {
    struct timespec real = *until;
    if (real_timedwait == NULL) begin();
    /* A condition does not reveal its clock. Smaller deadlines are monotonic, and larger ones mean "never". */
    if (real.tv_sec > 1000000000 && real.tv_sec < 9000000000) {
        /* The kernel waits by the real clock. If ours is behind it, the wait would end at once, and RocksDB's timer would spin. */
        int64_t ns = (real.tv_sec - base_seconds) * 1000000000 + real.tv_nsec - (skew != NULL ? skew->offset_ns : 0);
        real = (struct timespec){ns / 1000000000, ns % 1000000000};
    }
    return real_timedwait(condition, mutex, &real);
}

/* Chromium's crash handler sleeps in this function, and would spin on a deadline in the past. */
int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict until) {
    int (*real_wait)(sem_t *, const struct timespec *) = dlsym(RTLD_NEXT, "sem_timedwait");
    struct timespec real = *until;
    if (real.tv_sec < 9000000000) real.tv_sec -= base_seconds;
    return real_wait(semaphore, &real);
}

int statx(int folder, const char *path, int flags, unsigned mask, struct statx *out) {
    int status = (int)syscall(SYS_statx, folder, path, flags, mask, out);
    if (status != 0) return status;
    out->stx_mtime.tv_sec += base_seconds + passed_at(out->stx_mtime.tv_sec, out->stx_mtime.tv_nsec);
    out->stx_ctime.tv_sec += base_seconds + passed_at(out->stx_ctime.tv_sec, out->stx_ctime.tv_nsec);
    return status;
}

int futimens(int file, const struct timespec times[2]) {
    if (times == NULL) return (int)syscall(SYS_utimensat, file, NULL, NULL, 0);
    struct timespec real[2] = {times[0], {times[1].tv_sec - base_seconds - passed_at(UINT32_MAX, 0), times[1].tv_nsec}};
    return (int)syscall(SYS_utimensat, file, NULL, real, 0);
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
