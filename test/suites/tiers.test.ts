import { spawnSync } from 'node:child_process'
import { globSync, mkdtempDisposableSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { toolsFor } from './packages.ts'
import { PARTS } from './parts.ts'
import { runTiers } from './tiers.ts'

const FIRST_TIER = PARTS.filter(({ tier }) => tier === 'test')

it('assigns every test file to exactly one suite', () => {
  const files = globSync(['*/src/**/*.test.ts', 'test/**/*.test.ts'])
  expect(PARTS.flatMap(({ tests = [] }) => tests).sort()).toEqual(files.sort())
})

it.each([
  ['agent/src/networks/ovn/desired-state.test.ts', 'test'],
  ['agent/src/networks/ovn/driver.test.ts', 'integration'],
  ['agent/src/vms/plan.test.ts', 'test'],
  ['agent/src/vms/driver.test.ts', 'integration'],
  ['test/e2e/cli.test.ts', 'test'],
  ['test/package/debian.test.ts', 'integration'],
])('runs %s in make %s', (file, tier) => {
  expect(PARTS.find(({ tests }) => tests?.includes(file))?.tier).toBe(tier)
})

it('builds no images and installs neither libvirt nor OVN for the first tier', () => {
  expect(FIRST_TIER.flatMap(({ after = [] }) => after)).toEqual([])
  const files = FIRST_TIER.flatMap(({ tests = [] }) => tests)
  const tools = toolsFor(files, 'test').map(([tool]) => tool)
  expect(tools).toContain('etcd')
  expect(tools.join()).not.toMatch(/libvirt|ovn|ovs/)
})

it.each([
  ['nothing', PARTS],
  ['units', FIRST_TIER],
])('stops after the first tier that fails: %s fails', async (failing, expected) => {
  const outcome = { passed: 1, skipped: 0, wallMs: 0, processorMs: 0, output: '', tests: [] }
  const outcomes = await runTiers(PARTS, {
    run: async (parts) =>
      parts.map(({ name }) => ({ ...outcome, name, failed: name === failing ? 1 : 0 })),
    print: () => undefined,
  })

  expect(outcomes.map(({ name }) => name)).toEqual(expected.map(({ name }) => name))
})

it('"make integration" names a missing prerequisite before it installs anything', () => {
  using tools = mkdtempDisposableSync(join(tmpdir(), 'keelson-tools-'))

  for (const tool of ['id', 'uname', 'find', 'make']) {
    symlinkSync(`/usr/bin/${tool}`, join(tools.path, tool))
  }

  const options = { env: { PATH: tools.path }, encoding: 'utf8' } as const
  const { status, stderr } = spawnSync('make', ['--always-make', 'integration'], options)
  expect(status).toBe(2)
  expect(stderr).toContain('need micromamba')
  expect(stderr).not.toContain('npm')
})
