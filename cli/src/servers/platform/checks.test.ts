import { hash } from 'node:crypto'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { createReport, problemLines, readArtifact } from '../host/index.ts'
import type { PlatformAnswers } from './answers.ts'
import { checkRestore } from './backup.ts'
import { checkPlatform, type PlatformContext } from './checks.ts'
import { planPlatform } from './plan.ts'
import type { PlatformNode } from './survey.ts'
import { checkVersions, intermediateReleases } from './upgrade.ts'

const GIB = 2 ** 30

interface Case {
  readonly answers?: PlatformAnswers
  readonly context?: Partial<PlatformContext>
  /** Of the first node. */
  readonly survey?: Partial<PlatformNode['survey']>
}

function node(number: number, changes: Case['survey'] = {}): PlatformNode {
  const address = `192.0.2.${number}`
  const survey: Case['survey'] = {
    machine: 'x86_64',
    isDebian: true,
    cpus: 4,
    memoryBytes: 16 * GIB,
    freeBytes: 50 * GIB,
    freeOptBytes: 50 * GIB,
    hasManagedAgent: true,
    sharesAgentMounts: true,
    hasCgroupV2: true,
    releaseVersion: '1.0.0',
    traces: [],
    listening: ['tcp/2379'],
    routes: [{ dst: 'default', gateway: '192.0.2.254' }],
    dns: [],
    links: [{ name: 'eth0', mtuBytes: 1_500, addresses: [`${address}/24`], leased: [] }],
    ...changes,
  }

  return {
    name: `n${number}`,
    address,
    role: 'coordinator',
    survey: survey as PlatformNode['survey'],
  }
}

function check({ answers = {}, context, survey }: Case) {
  const nodes = [node(1, survey), node(2), node(3)]
  const report = createReport()
  const plan = planPlatform(nodes, answers, report)
  checkPlatform(
    plan,
    nodes,
    { cliVersion: '1.0.0', hasLayer: false, subnets: [], vmMemoryBytes: new Map(), ...context },
    report,
  )

  return { plan, failures: problemLines(report.problems, 'fails') }
}

function besideUplink(...excludedRanges: string[]): Case {
  return {
    answers: { addresses: '192.0.2.200-192.0.2.220' },
    context: { subnets: [{ network: 'public', cidr: '192.0.2.0/24', excludedRanges }] },
  }
}

const record = { plan: check({}).plan, phase: 'installing' } as const

it('the platform preflight accepts fresh nodes, and nodes with files and open ports from an interrupted installation', () => {
  expect(check({}).failures).toEqual([])
  expect(
    check({ survey: { record, traces: ['/etc/kubernetes'], listening: ['tcp/6443'] } }).failures,
  ).toEqual([])
})

it('plans three Kubernetes control plane nodes, but only one if one of the three servers is a witness', () => {
  expect(record.plan.controlPlane).toHaveLength(3)

  const nodes: PlatformNode[] = [{ ...node(1), role: 'witness' }, node(2), node(3)]
  expect(planPlatform(nodes, {}, createReport()).controlPlane).toMatchObject([{ name: 'n2' }])
})

it.each<[string, Case]>([
  ['overlaps the service subnet', { answers: { podSubnet: '10.96.0.0/12' } }],
  ['no /24 for each of 3 nodes', { answers: { podSubnet: '10.244.0.0/23' } }],
  ['is not private', { answers: { podSubnet: '198.18.0.0/16' } }],
  ['pass another --service-subnet', { survey: { routes: [{ dst: '10.96.4.0/24' }] } }],
  ['not in one IPv4 subnet', { survey: { links: [] } }],
  ['port 2479 is in use', { survey: { listening: ['tcp/2479'] } }],
  ['already has Kubernetes', { survey: { traces: ['containerd.service'] } }],
  ['its own mount namespace', { survey: { sharesAgentMounts: false } }],
  ['uses cgroup v1', { survey: { hasCgroupV2: false } }],
  ['another Kubernetes cluster', { context: { hasLayer: true } }],
  ['memory beside its VMs', { context: { vmMemoryBytes: new Map([['n1', 13 * GIB]]) } }],
  ['first run keelson cluster upgrade', { survey: { releaseVersion: '0.4.0' } }],
  ['was set up with 10.244.0.0/16', { survey: { record }, answers: { podSubnet: '10.8.0.0/16' } }],
  ['a removal was interrupted', { survey: { record: { ...record, phase: 'removing' } } }],
  ['192.0.2.3 is in use', { answers: { addresses: '192.0.2.3-192.0.2.9' } }],
  ['192.0.2.254 is in use', { answers: { addresses: '192.0.2.200-192.0.2.254' } }],
  ['no subnet that contains', { answers: { addresses: '198.51.100.1-198.51.100.9' } }],
  ['network/public: assigns', besideUplink('192.0.2.200-192.0.2.219')],
  ['omit --skip-bundle', { answers: { podNetwork: 'cilium', skipBundle: true } }],
  ['install with --restore', { survey: { record, hasJoined: true } }],
])('the platform preflight refuses an unsuitable setup with the message "%s"', (text, given) => {
  expect(check(given).failures).toEqual([expect.stringContaining(text)])
})

it('the platform preflight accepts an address range inside an external network if that network excludes the range', () => {
  expect(check(besideUplink('192.0.2.220', '192.0.2.100-192.0.2.219')).failures).toEqual([])
})

it('the platform plan reuses the surviving Kubernetes control plane nodes, and fills a vacancy only with a node that runs a coordinator', () => {
  const members = (...nodes: PlatformNode[]) =>
    planPlatform(nodes, {}, createReport()).controlPlane.map(({ name }) => name)

  const survivors = [node(2, { record }), node(3, { record })]

  expect(members(...survivors)).toEqual(['n2', 'n3'])
  expect(members({ ...node(1), role: 'node' }, ...survivors)).toEqual(['n2', 'n3'])
  expect(members(node(1), ...survivors, node(4))).toEqual(['n2', 'n3', 'n1'])
})

it.each([
  ['v1.36.1', 'installed', true, /^$/],
  ['v1.36.8', 'upgrading', true, /^$/],
  ['v1.34.3', 'installed', true, /^warning: its pods restart/],
  ['v1.35.12', 'upgrading', true, /^warning: its pods restart/],
  ['v1.33.9', 'installed', true, /^fails: .* a CLI that has v1.34/],
  ['v1.36.100', 'installed', true, /^fails: .* cannot be downgraded/],
  ['v1.34.3', 'upgrading', true, /^fails: .* was interrupted/],
  ['v1.35.12', 'upgrading', false, /^fails: .* was interrupted/],
  ['v1.36.1', 'installed', false, /^fails: .* first run keelson platform upgrade/],
] as const)(
  'the version check passes, warns or fails as expected for Kubernetes %s in the phase "%s" (upgrade requested: %s)',
  (version, phase, isUpgrade, expected) => {
    const report = createReport()
    checkVersions(
      [node(1, { hasJoined: true, record: { plan: { ...record.plan, version }, phase } })],
      isUpgrade,
      report,
    )
    expect(report.problems.map(({ result, text }) => `${result}: ${text}`).join()).toMatch(expected)
  },
)

it.each([
  ['v1.34.3', 'installed', true, ['v1.35.12']],
  ['v1.35.12', 'upgrading', true, ['v1.35.12']],
  ['v1.35.4', 'installed', true, []],
  ['v1.34.3', 'installing', false, []],
] as const)(
  'beside a node on its way to the newest Kubernetes, one with %s (%s, joined: %s) passes through %j',
  (version, phase, hasJoined, expected) => {
    const nodes = [
      node(1, { hasJoined: true, record: { ...record, phase: 'upgrading' } }),
      node(2, { hasJoined, record: { plan: { ...record.plan, version }, phase } }),
    ]

    expect(intermediateReleases(nodes).map((release) => release.version)).toEqual(expected)
  },
)

it('a platform restore refuses a damaged backup, and refuses to overwrite an existing installation', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-'))
  const file = join(directory.path, 'snapshot')

  async function failures(content: Buffer | undefined, survey?: Case['survey']): Promise<string> {
    const report = createReport()
    if (content) await writeFile(file, content)

    await checkRestore(content && (await readArtifact(file)), [node(1, survey)], report)
    return problemLines(report.problems, 'fails').join()
  }

  const intact = Buffer.concat([Buffer.from('data'), hash('sha256', 'data', 'buffer')])
  const begun = { ...record, plan: { ...record.plan, restoredFrom: hash('sha256', intact) } }

  expect(await failures(intact)).toBe('')
  expect(await failures(intact, { record: begun })).toBe('')
  expect(await failures(intact.subarray(1))).toContain('is damaged')
  expect(await failures(Buffer.alloc(0))).toContain('is damaged')
  expect(await failures(intact, { record })).toContain('replaces no existing')
  expect(await failures(intact, { record: { ...begun, phase: 'installed' } })).toContain(
    'replaces no existing',
  )
  expect(await failures(undefined, { record: begun })).toContain('was interrupted')
})
