import { expect, it } from 'vitest'
import { findSourceAddress } from './host-replication.ts'

it("findSourceAddress returns 127.0.0.1, not 0.0.0.0, when the coordinator's name does not resolve", async () => {
  // An empty label fails without a DNS query.
  expect(await findSourceAddress(['coordinator..invalid:7443'])).toBe('127.0.0.1')
})
