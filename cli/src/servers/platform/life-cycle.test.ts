/** The order of steps on several servers, with a fake etcd that counts its votes. */
import { KeelsonError } from '@keelson/shared/errors'
import { systemClock } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import type { Session } from '../../verb/index.ts'
import { createReport } from '../host/index.ts'
import { startKubernetesEtcd } from './etcd.ts'
import { upgradeWithKubeadm } from './kubeadm.ts'
import { INTERMEDIATE_RELEASES } from './pins.ts'
import { planPlatform } from './plan.ts'
import { leaveKubernetes } from './removal.ts'
import type { PlatformServer } from './survey.ts'
import { upgradeNodes } from './upgrade.ts'

const ALL = ['1', '2', '3']
const NO_DOWNLOADS = { programs: [], intermediates: [], images: [] }

/** Its clock jumps ahead instead of waiting. */
function createSession(): Session {
  let now = Date.now()

  function after(ms: number, then: () => void) {
    now += ms
    return systemClock.after(0, then)
  }

  const terminal = {
    clock: { ...systemClock, now: () => now, after },
    signal: new AbortController().signal,
  }

  const progress = { note: () => undefined, show: () => undefined }
  return { givenTimeoutMs: 20_000, progress, terminal } as unknown as Session
}

/** The servers in `withData` run their members. Server 1 has the address 192.0.2.1, and so on. */
function createServers(voters: readonly string[], withData = voters) {
  const isLearner = new Map(voters.map((name) => [name, false]))
  const running = new Set(withData)
  const log: string[] = []
  const fake = { log, running, stepsLeft: Number.POSITIVE_INFINITY, voters: votersNow, survey }

  function votersNow(): string[] {
    return [...isLearner.keys()].filter((name) => !isLearner.get(name)).sort()
  }

  function answer(name: string, script: string): string {
    const [, verb, member = ''] = /member (add|promote|remove) (\d)/.exec(script) ?? []
    if (verb === 'remove') isLearner.delete(member)
    else if (verb) isLearner.set(member, script.includes('--learner'))

    if (script.includes('enable -q --now keelson-kubernetes-etcd') && !running.has(name)) {
      expect(isLearner.get(name), 'an empty member starts as a learner').toBe(true)
      running.add(name)
    }

    expect(votersNow().filter((one) => running.has(one)).length * 2, 'the quorum').toBeGreaterThan(
      votersNow().length,
    )

    if (/member list|readyz/.test(script) && !running.has(name)) {
      throw new KeelsonError('UNKNOWN', 'connection refused')
    }

    if (script.includes('member list')) {
      return [...isLearner]
        .map(
          ([id, learns]) =>
            `${id}, , ${running.has(id) ? id : ''}, https://192.0.2.${id}:2480, , ${learns}`,
        )
        .join('\n')
    }

    if (script.includes('kubelet --version')) return `Kubernetes v1.${name === '3' ? 34 : 36}.0`
    return /healthz|MainPID/.test(script) ? 'ok' : ''
  }

  function survey(name: string): PlatformServer {
    async function run(script: string): Promise<string> {
      if (fake.stepsLeft-- <= 0) throw new KeelsonError('UNAVAILABLE', 'killed')

      const step =
        /snapshot save|upgrade (apply \S+|node)|restart kubelet|stop-pods|delete node \d/.exec(
          script,
        )
      if (step) log.push(`${name}: ${step[0]}`)
      return answer(name, script)
    }

    const facts = { hasStore: running.has(name), hasJoined: true, hasControlPlane: true }
    return {
      name,
      address: `192.0.2.${name}`,
      role: 'coordinator',
      host: { run },
      survey: facts,
    } as unknown as PlatformServer
  }

  return fake
}

const plan = planPlatform(ALL.map(createServers(ALL).survey), {}, createReport())

it.each([
  ['grows from one member', ['1'], ['1']],
  ['replaces a member without data', ALL, ['1', '3']],
  ['replaces a deleted node', ['1', '2', '9'], ['1', '2']],
])(
  'the etcd cluster of Kubernetes %s, and keeps its quorum no matter which step is interrupted',
  async (_, voters, withData) => {
    for (let steps = 0, isInterrupted = true; isInterrupted; steps++) {
      const fake = createServers(voters, withData)

      function start(stepsLeft: number): Promise<void> {
        const servers = ALL.map(fake.survey)
        fake.stepsLeft = stepsLeft
        return startKubernetesEtcd(createSession(), servers[0]!, servers, undefined)
      }

      await start(steps).catch((error) => expect(error.message).toContain('killed'))
      isInterrupted = fake.stepsLeft < 0
      await start(Number.POSITIVE_INFINITY)
      expect([fake.voters(), [...fake.running].sort()]).toEqual([ALL, ALL])
    }
  },
)

it('a Kubernetes upgrade updates all API servers before any kubelet, and stops pods only when the minor version changes', async () => {
  const { log, survey } = createServers(ALL)
  const kubeadm = { file: import.meta.filename, digest: 'sum', sizeBytes: 1, install: '' }
  const intermediates = INTERMEDIATE_RELEASES.map((release) => ({ release, kubeadm }))
  await upgradeNodes(createSession(), plan, ALL.map(survey), { ...NO_DOWNLOADS, intermediates })

  expect(log).toEqual([
    '1: snapshot save',
    '1: upgrade apply v1.35.12',
    '2: upgrade node',
    '3: upgrade node',
    '1: upgrade apply v1.36.8',
    '2: upgrade node',
    '3: upgrade node',
    '1: restart kubelet',
    '2: restart kubelet',
    '3: stop-pods',
    '3: restart kubelet',
  ])
})

it.each([
  ['[ERROR CreateJob]: Job "upgrade-health-check-1" did not complete in 15s', 2, 3, 'upgraded'],
  ['[ERROR CreateJob]: Job "upgrade-health-check-1" did not complete in 15s', 99, 8, 'failed'],
  ['[ERROR ControlPlaneNodesReady]: there are NotReady control-planes', 1, 1, 'failed'],
])('after "%s" %i times, kubeadm has run %i times and %s', async (line, count, runs, result) => {
  let attempts = 0

  async function run(script: string) {
    if (!script.includes('upgrade apply') || ++attempts > count) return ''
    throw new KeelsonError('UNKNOWN', 'exited with 1', { details: [`\t${line}`] })
  }

  const server = { ...createServers(ALL).survey('1'), host: { run } } as unknown as PlatformServer
  const outcome = await upgradeWithKubeadm(server, plan, true).then(
    () => 'upgraded',
    () => 'failed',
  )

  expect([attempts, outcome]).toEqual([runs, result])
})

it('while a control plane node is down, refuses to upgrade Kubernetes or to remove any other control plane node', async () => {
  const { log, survey, voters } = createServers(ALL, ['1', '2'])
  const leave = (name: string) =>
    leaveKubernetes(
      createSession(),
      survey(name),
      ALL.filter((one) => one !== name).map(survey),
      plan,
    )

  await expect(upgradeNodes(createSession(), plan, ALL.map(survey), NO_DOWNLOADS)).rejects.toThrow(
    'API server on 3',
  )
  await expect(leave('2')).rejects.toThrow('etcd on 3')
  expect(log).toEqual([])

  await leave('3')
  expect(voters()).toEqual(['1', '2'])
  expect(log).toEqual(['3: stop-pods', '1: delete node 3'])
})
