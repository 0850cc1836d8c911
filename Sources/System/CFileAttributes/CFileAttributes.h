#ifndef CFILEATTRIBUTES_H
#define CFILEATTRIBUTES_H

// Swift's module of the C library lacks this.
#include <sys/xattr.h>

#endif
