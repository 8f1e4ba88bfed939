/**
 * A tenant's VM with KubeVirt's real webhooks, controllers and virtctl, but without a guest. Each
 * test builds on the one before. `--update` rewrites the recordings that the fake KubeVirt follows.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import type { Answer } from '../api.ts'
import { runCommand } from '../node/command.ts'
import { CORE, eventually, NAMESPACE } from './apps/tenant.ts'
import { type Platform, startPlatform } from './kubevirt/platform.ts'
import { lacksParts, suppliedPart } from './supplied-parts.ts'

type Json = Answer['body']

const GROUP = 'apps.cozystack.io/v1alpha1'
const APPS = `/apis/${GROUP}/namespaces/${NAMESPACE}`
const KUBEVIRT = `/apis/kubevirt.io/v1/namespaces/${NAMESPACE}`
const NAME = 'vm-instance-web'
const WEB = `${APPS}/vminstances/web`
const VM = `${KUBEVIRT}/virtualmachines/${NAME}`
const INSTANCE = `${KUBEVIRT}/virtualmachineinstances/${NAME}`

let platform: Platform

const get = async (path: string): Promise<Json> => (await platform.kubernetes.ask('GET', path)).body
const disks = (...names: readonly string[]): object[] => names.map((name) => ({ name }))

/** Creates an object as the tenant, or merges into its spec. */
async function order(kind: 'VMDisk' | 'VMInstance', name: string, spec: object): Promise<void> {
  const path = `${APPS}/${kind.toLowerCase()}s`
  let answer = await platform.tenant.ask('PATCH', `${path}/${name}`, { spec })
  if (answer.status === 404)
    answer = await platform.tenant.ask('POST', path, {
      apiVersion: GROUP,
      kind,
      metadata: { name },
      spec,
    })
  expect(answer.status, answer.body.message).toBeLessThan(300)
}

async function keelson(...args: string[]): Promise<void> {
  const { code, stderr } = await platform.keelson.keelson(...args)
  expect(code, stderr).toBe(0)
}

/** A condition without its times. */
async function conditionOf(path: string, type: string): Promise<Json> {
  const found = (await get(path)).status?.conditions?.find((one: Json) => one.type === type)
  return { type, status: found?.status, reason: found?.reason, message: found?.message }
}

/** Waits for a condition, as "Status Reason: message". */
function reaches(path: string, state: RegExp, type = 'Ready'): Promise<void> {
  return eventually(async () => {
    const { message = '', reason, status } = await conditionOf(path, type)
    return `${status} ${reason}: ${message}`
  }).toMatch(state)
}

function record(name: string, value: unknown): Promise<void> {
  return expect(stringify(value)).toMatchFileSnapshot(`../kubevirt-recordings/${name}.yaml`)
}

function virtctl({ kubeconfig }: { readonly kubeconfig: string }, verb: string): Promise<string> {
  const args = [verb, NAME, `--kubeconfig=${kubeconfig}`, `--namespace=${NAMESPACE}`]
  return runCommand(suppliedPart('virtctl'), args, { env: { HOME: platform.kubernetes.directory } })
}

/** The nodes on which Kubernetes has attached a VMDisk. */
async function attachmentsOf(disk: string): Promise<string[]> {
  const { volume } = (await get(`${APPS}/vmdisks/${disk}`)).status
  return (await get('/apis/storage.k8s.io/v1/volumeattachments')).items
    .filter(
      ({ spec, status }: Json) => status.attached && spec.source.persistentVolumeName === volume,
    )
    .map(({ spec }: Json) => spec.nodeName)
}

/** Waits until the VM runs on another node, and has its root disk only there. */
function leaves(node: string): Promise<void> {
  return eventually(async () => {
    const { host, phase } = (await get(WEB)).status
    expect(host).not.toBe(node)
    expect(await attachmentsOf('root')).toEqual([host])
    return phase
  }).toEqual('Running')
}

/** Checks that an action moves the VM off its node without a restart. Returns that node. */
async function migrates(action: (node: string) => Promise<unknown>): Promise<string> {
  const { metadata, status } = await get(INSTANCE)
  await action(status.nodeName)
  await leaves(status.nodeName)
  expect((await get(INSTANCE)).metadata.uid).toBe(metadata.uid)
  return status.nodeName
}

/** Only with a failover node can KubeVirt restart the VM elsewhere on its own. */
async function reserveFailoverNode(): Promise<void> {
  const file = join(platform.keelson.directory, 'policy.yaml')
  const guarantees = [{ failureDomain: 'rack', mode: 'enforce' }]
  await writeFile(file, stringify({ scope: 'cluster', guarantees }))
  await keelson('placement', 'policy', 'set', '--file', file)
  await eventually(async () => {
    const { affinity } = (await get(VM)).spec.template.spec
    return new Set(JSON.stringify(affinity).match(/sim-\w/g)).size
  }).toEqual(2)
}

const PARTS = ['virt-api', 'virt-controller', 'virtctl', 'kubevirt.json']

describe.skipIf(lacksParts('KubeVirt', ...PARTS))('KubeVirt', () => {
  beforeAll(async () => {
    platform = await startPlatform()
  })
  afterAll(() => platform?.[Symbol.asyncDispose]())

  it("shows a webhook's refusal", async () => {
    await order('VMInstance', 'web', { instanceType: 'u1.nano', disks: disks('root') })
    for (const name of ['root', 'extra']) await order('VMDisk', name, { storage: '1Gi' })
    await reaches(WEB, /^False .*KubeVirt refuses the VM: .*; change instanceType/)
    const { message } = await conditionOf(WEB, 'Ready')
    await record('vm-refusal', /the VM: (.*); change instanceType/.exec(message)![1])
  })

  it('starts the corrected VM', async () => {
    await order('VMInstance', 'web', { instanceType: 'u1.small' })
    await reaches(WEB, /^True Running: $/)
  })

  it('hotplugs a disk', async () => {
    await order('VMInstance', 'web', { disks: disks('root', 'extra') })
    await eventually(async () => {
      const { volumeStatus } = (await get(INSTANCE)).status
      return volumeStatus.find(({ name }: Json) => name === 'disk-extra').phase
    }).toEqual('Ready')
    await reaches(WEB, /^True Running: $/)
  })

  it('migrates with that disk in a Keelson drain', async () => {
    const source = await migrates((node) =>
      keelson('node', 'drain', node, '--keep-replicas', '--timeout=15m'),
    )
    await eventually(() => attachmentsOf('extra')).toEqual(await attachmentsOf('root'))
    await keelson('node', 'restore', source)
  })

  it('unplugs the disk', async () => {
    await order('VMInstance', 'web', { disks: disks('root') })
    await eventually(() => attachmentsOf('extra')).toEqual([])
    await reaches(WEB, /^True Running: $/)
  })

  it('migrates in kubectl drain while a restart is pending', async () => {
    const { kubectl } = platform.kubernetes
    await order('VMInstance', 'web', { cloudInitSeed: 'again' })
    await reaches(WEB, /pending changes take effect at the next start/)
    await record('restart-required', await conditionOf(VM, 'RestartRequired'))
    const flags = ['--delete-emptydir-data', '--pod-selector=kubevirt.io']
    await kubectl('uncordon', await migrates((node) => kubectl('drain', node, ...flags)))
  })

  it('follows virtctl migrate', async () => {
    await migrates(() => virtctl(platform.kubernetes, 'migrate'))
  })

  it('stays off after virtctl stop, until virtctl start', async () => {
    await virtctl(platform.tenant, 'stop')
    await reaches(WEB, /^False Stopped/)
    await eventually(() => attachmentsOf('root')).toEqual([])
    await eventually(async () => (await get(INSTANCE)).code).toEqual(404)
    for (const path of [WEB, VM]) expect((await get(path)).spec.runStrategy).toBe('Halted')
    await virtctl(platform.tenant, 'start')
    await reaches(WEB, /^True Running: $/)
  })

  it('keeps the disk from a second node after its pod is force-deleted', async () => {
    await reserveFailoverNode()
    const { ask } = platform.kubernetes
    const { host } = (await get(WEB)).status
    const node = `/api/v1/nodes/${host}`
    // A kubelet reports this for as long as the old guest runs.
    const volumesInUse = (await get(node)).status.volumesAttached.map(({ name }: Json) => name)
    await ask('PATCH', `${node}/status`, { status: { volumesInUse } })
    await ask('PATCH', node, { spec: { unschedulable: true } })
    await ask('DELETE', `${CORE}/pods?gracePeriodSeconds=0`)
    await eventually(async () =>
      JSON.stringify(await get(`${CORE}/events?fieldSelector=reason=FailedAttachVolume`)),
    ).toMatch(`is still attached on ${host}, and VM ${NAMESPACE}/${NAME} is not migrating`)
    expect(await attachmentsOf('root')).toEqual([host])
    await ask('PATCH', `${node}/status`, { status: { volumesInUse: null } })
    await leaves(host)
  })

  it('leaves nothing after deletion', async () => {
    for (const path of [WEB, `${APPS}/vmdisks/root`, `${APPS}/vmdisks/extra`])
      expect((await platform.tenant.ask('DELETE', path)).status).toBe(200)
    const lists = [
      `${APPS}/vmdisks`,
      `${KUBEVIRT}/virtualmachines`,
      `${CORE}/pods`,
      '/api/v1/persistentvolumes',
    ]
    for (const path of lists) await eventually(async () => (await get(path)).items).toEqual([])
  })
})
