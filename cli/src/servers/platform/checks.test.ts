import { expect, it } from 'vitest'
import { createReport, problemLines } from '../host/index.ts'
import type { PlatformAnswers } from './answers.ts'
import { checkPlatform, type PlatformContext } from './checks.ts'
import { planPlatform } from './plan.ts'
import type { PlatformNode } from './survey.ts'

const GIB = 2 ** 30

interface Case {
  readonly answers?: Partial<PlatformAnswers>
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
    releaseVersion: '1.0.0',
    traces: [],
    listening: ['tcp/2379'],
    routes: [{ dst: 'default' }],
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
  const plan = planPlatform(nodes, answers as PlatformAnswers, report)
  checkPlatform(
    plan,
    nodes,
    { cliVersion: '1.0.0', hasLayer: false, subnets: [], vmMemoryBytes: new Map(), ...context },
    report,
  )
  return { plan, failures: problemLines(report.problems, 'fails') }
}

const record = { plan: check({}).plan, phase: 'installing' } as const

it('accepts fresh nodes, and the files and ports of its own interrupted run', () => {
  expect(check({}).failures).toEqual([])
  expect(
    check({ survey: { record, traces: ['/etc/kubernetes'], listening: ['tcp/6443'] } }).failures,
  ).toEqual([])
})

it('puts the control plane on a coordinator, never on a witness', () => {
  const nodes: PlatformNode[] = [{ ...node(1), role: 'witness' }, node(2), node(3)]
  expect(planPlatform(nodes, {} as PlatformAnswers, createReport()).controlPlane).toMatchObject([
    { name: 'n2' },
  ])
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
  ['another Kubernetes cluster', { context: { hasLayer: true } }],
  ['memory beside its VMs', { context: { vmMemoryBytes: new Map([['n1', 13 * GIB]]) } }],
  ['first run keelson cluster upgrade', { survey: { releaseVersion: '0.4.0' } }],
  ['was set up with 10.244.0.0/16', { survey: { record }, answers: { podSubnet: '10.8.0.0/16' } }],
  ['a removal was interrupted', { survey: { record: { ...record, phase: 'removing' } } }],
  [
    'gone: has lost its part',
    {
      survey: {
        record: {
          ...record,
          plan: { ...record.plan, controlPlane: [{ name: 'gone', address: '192.0.2.9' }] },
        },
      },
    },
  ],
])('refuses: %s', (text, given) => {
  expect(check(given).failures).toEqual([expect.stringContaining(text)])
})
