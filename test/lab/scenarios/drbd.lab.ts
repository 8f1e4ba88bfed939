/** Replication over real kernels: the suite that every replication driver passes. */
import { afterAll, beforeAll, describe } from 'vitest'
import { replicationDriverConformance } from '../../../agent/src/storage/drbd/conformance/index.ts'
import { createLabHarness } from '../drbd/harness.ts'
import { type Lab, startLab } from '../index.ts'

describe('on nodes with their own kernels', () => {
  let lab: Lab
  beforeAll(async () => {
    lab = await startLab({ name: 'drbd', hosts: 2 })
  })
  afterAll(() => lab?.[Symbol.asyncDispose]())

  replicationDriverConformance('DRBD', () => createLabHarness(lab))
})
