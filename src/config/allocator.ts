/**
 * The settings of glibc's allocator for a server. glibc reads them only when a process starts, so whatever starts a
 * server sets them. `deploy/Dockerfile` has a copy. Other allocators ignore them.
 */
export const ALLOCATOR_ENVIRONMENT: Readonly<Record<string, string>> = {
  // By default each thread gets an arena, whose free memory the other threads cannot use.
  MALLOC_ARENA_MAX: '2',
  // Larger blocks get their own mapping, which `free` returns to the system. By default the first such `free` raises
  // this threshold, up to 32 MiB, and later blocks stay resident in an arena.
  MALLOC_MMAP_THRESHOLD_: '131072',
}
