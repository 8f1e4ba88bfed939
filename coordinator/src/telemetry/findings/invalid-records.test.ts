import { expect, it } from 'vitest'
import { createPopulatedWorld } from '../../testing/index.ts'
import { findingsOf } from './findings.ts'

it('invalid stored records are listed in a finding until they are repaired or deleted', () => {
  const { run, state } = createPopulatedWorld()
  const findings = () =>
    findingsOf(state, { now: 0, caExpiresAt: 2 ** 50, members: [], controllers: [] })

  const spec = { machineSelector: '=', rules: [] }
  for (const name of ['db', 'web']) run('CreateSecurityGroup', name, { name, labels: {}, spec })
  expect(findings()).toMatchObject([
    {
      reason: 'RecordInvalid',
      summary: '2 records are no longer valid: security-group/db, security-group/web',
      effect: expect.stringContaining('spec.machine_selector'),
      command: 'keelson security-group show db',
    },
  ])

  const repaired = { ...spec, machineSelector: 'tier=db' }
  run('UpdateSecurityGroup', 'db', { name: 'db', spec: repaired, expectedResourceVersion: 0 })
  expect(findings()).toMatchObject([{ summary: 'security-group/web is no longer valid' }])
  run('DeleteSecurityGroup', 'web', { name: 'web' })
  expect(findings()).toEqual([])
})
