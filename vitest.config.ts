import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: [
      '{shared,agent,coordinator,cli,kubernetes,console}/src/**/*.test.ts',
      'test/**/*.test.ts',
    ],
    // On a busy machine everything takes longer; only what hangs takes this long.
    testTimeout: 900_000,
    hookTimeout: 900_000,
    expect: { poll: { timeout: 300_000 } },
    setupFiles: ['test/suites/seed.ts', 'test/suites/default-allocator.ts'],
    env: {
      // The CLI prints local times.
      TZ: 'UTC',
      // Each thread and process that a test starts from source would strip its types again.
      NODE_COMPILE_CACHE: `${import.meta.dirname}/node_modules/.cache/node`,
      // Starting a process copies the worker's page tables, which huge pages keep small.
      GLIBC_TUNABLES: 'glibc.malloc.hugetlb=1',
    },
    // Loading the product anew for each file takes a fifth of the time.
    isolate: false,
    fsModuleCache: true,
    // Vitest would leave one of two processors to others.
    maxWorkers: availableParallelism(),
  },
})
