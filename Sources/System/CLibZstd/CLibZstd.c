#include "CLibZstd.h"

#include <CLoader.h>
#include <pthread.h>

// libzstd's own structures, which are part of the interface that programs are linked with.
struct output_buffer {
    void *bytes;
    size_t size;
    size_t position;
};

struct input_buffer {
    const void *bytes;
    size_t size;
    size_t position;
};

static void *(*create)(void);
static size_t (*destroy)(void *);
static size_t (*decompress)(void *, struct output_buffer *, struct input_buffer *);
static unsigned int (*is_error)(size_t);
static void *(*create_compression)(void);
static size_t (*destroy_compression)(void *);
static size_t (*set_parameter)(void *, int, int);
static size_t (*compress)(void *, struct output_buffer *, struct input_buffer *, int);
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void load(void) {
    void *library = loader_shim_open("libzstd.so.1");
    if (!library) return;
    *(void **)&destroy = loader_shim_find(library, "ZSTD_freeDStream");
    *(void **)&decompress = loader_shim_find(library, "ZSTD_decompressStream");
    *(void **)&is_error = loader_shim_find(library, "ZSTD_isError");
    if (!destroy || !decompress || !is_error) return;
    *(void **)&create = loader_shim_find(library, "ZSTD_createDStream");
    *(void **)&destroy_compression = loader_shim_find(library, "ZSTD_freeCCtx");
    *(void **)&set_parameter = loader_shim_find(library, "ZSTD_CCtx_setParameter");
    *(void **)&compress = loader_shim_find(library, "ZSTD_compressStream2");
    if (destroy_compression && set_parameter && compress)
        *(void **)&create_compression = loader_shim_find(library, "ZSTD_createCCtx");
}

void *zstd_shim_new(void) {
    pthread_once(&once, load);
    return create ? create() : NULL;
}

void zstd_shim_free(void *stream) { destroy(stream); }

int zstd_shim_continue(void *stream, const void *input, size_t *input_size, void *output, size_t *output_size) {
    struct output_buffer target = {output, *output_size, 0};
    struct input_buffer source = {input, *input_size, 0};
    size_t result = decompress(stream, &target, &source);
    *input_size = source.position;
    *output_size = target.position;
    if (is_error(result)) return -1;
    return result == 0;
}

void *zstd_shim_new_compression(void) {
    pthread_once(&once, load);
    void *stream = create_compression ? create_compression() : NULL;
    // 100 is ZSTD_c_compressionLevel. Level 1 keeps up with the stream of a member, and its files are only a little larger.
    if (stream) set_parameter(stream, 100, 1);
    // 201 is ZSTD_c_checksumFlag: a damaged file is noticed.
    if (stream) set_parameter(stream, 201, 1);
    return stream;
}

void zstd_shim_free_compression(void *stream) { destroy_compression(stream); }

int zstd_shim_compress(void *stream, const void *input, size_t *input_size, void *output, size_t *output_size, int ends) {
    struct output_buffer target = {output, *output_size, 0};
    struct input_buffer source = {input, *input_size, 0};
    // 2 is ZSTD_e_end, and 0 ZSTD_e_continue.
    size_t rest = compress(stream, &target, &source, ends ? 2 : 0);
    *input_size = source.position;
    *output_size = target.position;
    if (is_error(rest)) return -1;
    return rest == 0;
}
