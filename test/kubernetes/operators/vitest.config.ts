/** Vitest configuration for the operator suites. */

import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/kubernetes/operators/*.operator.ts'],
    // Each file starts its own cluster.
    fileParallelism: false,
    // With more apps at once, probes and leader leases time out.
    maxConcurrency: availableParallelism() + 1,
    // The operator is built first, which takes minutes.
    testTimeout: 1_200_000,
    hookTimeout: 1_200_000,
  },
})
