// The slow paths of Swift's Mutex lie in a library that knows nothing of the sanitizer of threads: what one thread did
// before it unlocked seems unknown to the next one that had to wait for the lock. Preloaded, this tells the sanitizer.
// The fast paths are compiled into the tests, and need no such word.
//
// The functions are those of stdlib/public/Synchronization/Mutex/LinuxImpl.swift, under their mangled names.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>

#define LOCK "$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF"
#define TRY_LOCK "$s15Synchronization12_MutexHandleV12_tryLockSlowSbyF"
#define UNLOCK "$s15Synchronization12_MutexHandleV11_unlockSlowyyF"
#define SWIFT __attribute__((swiftcall))
#define SELF __attribute__((swift_context))

extern void __tsan_acquire(void *) __attribute__((weak));
extern void __tsan_release(void *) __attribute__((weak));

SWIFT void lockSlowly(uint32_t thread, SELF void *mutex) __asm__(LOCK);
SWIFT void lockSlowly(uint32_t thread, SELF void *mutex) {
    static SWIFT void (*next)(uint32_t, SELF void *);
    if (!next) next = (SWIFT void (*)(uint32_t, SELF void *))dlsym(RTLD_NEXT, LOCK);
    next(thread, mutex);
    if (__tsan_acquire) __tsan_acquire(mutex);
}

// It gets the lock if the owner unlocks just after the fast path has failed.
SWIFT bool tryLockSlowly(SELF void *mutex) __asm__(TRY_LOCK);
SWIFT bool tryLockSlowly(SELF void *mutex) {
    static SWIFT bool (*next)(SELF void *);
    if (!next) next = (SWIFT bool (*)(SELF void *))dlsym(RTLD_NEXT, TRY_LOCK);
    bool isLocked = next(mutex);
    if (isLocked && __tsan_acquire) __tsan_acquire(mutex);
    return isLocked;
}

SWIFT void unlockSlowly(SELF void *mutex) __asm__(UNLOCK);
SWIFT void unlockSlowly(SELF void *mutex) {
    static SWIFT void (*next)(SELF void *);
    if (!next) next = (SWIFT void (*)(SELF void *))dlsym(RTLD_NEXT, UNLOCK);
    if (__tsan_release) __tsan_release(mutex);
    next(mutex);
}
