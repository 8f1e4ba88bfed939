/**
 * A fake of KubeVirt and CDI, which are too slow for CI. It accepts objects that match their
 * published types and reports the status that they would. No guest runs, and no image is fetched.
 * Its behavior follows the source of KubeVirt 1.8.4, whose files under pkg/ the comments name, and
 * the recordings of operators/kubevirt.operator.ts.
 */
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual, promisify } from 'node:util'
import { parse } from 'yaml'
import type { ControlPlane } from './control-plane.ts'

// biome-ignore lint/suspicious/noExplicitAny: whatever the API server has.
type Any = any

const KUBEVIRT = '/apis/kubevirt.io/v1'
const PAUSE_MS = 300
/** Kubernetes knows whole seconds. */
const now = () => new Date().toISOString().replace(/\.\d+/, '')

/** What the real KubeVirt or CDI answered. */
export function recording(name: string): Any {
  return parse(readFileSync(join(import.meta.dirname, `kubevirt-recordings/${name}.yaml`), 'utf8'))
}

/** Installs the kinds of KubeVirt and CDI, made from their own types. */
export async function installKubeVirt({ kubectl }: ControlPlane): Promise<void> {
  const get = join(import.meta.dirname, 'programs/kinds/get')
  const directory = (await promisify(execFile)(get)).stdout.trim()
  const files = ['kubevirt', 'cdi'].flatMap((name) => ['-f', join(directory, `${name}.yaml`)])
  await kubectl('apply', '--server-side', ...files)

  // Waiting for a condition fails at once while a CRD has none.
  for (const state of ['jsonpath={.status.conditions[0].type}', 'condition=Established']) {
    await kubectl('wait', `--for=${state}`, 'crd', '--all', '--timeout=5m')
  }
}

/** `virtctl start` and `stop` of a VM that is Halted or Always (virt-api/rest/lifecycle.go). */
export async function virtctl(
  { kubectl }: ControlPlane,
  verb: 'start' | 'stop',
  namespace: string,
  name: string,
): Promise<void> {
  const [from, to] = verb === 'stop' ? ['Always', 'Halted'] : ['Halted', 'Always']
  const path = '/spec/runStrategy'
  const patch = JSON.stringify([
    { op: 'test', path, value: from },
    { op: 'replace', path, value: to },
  ])

  const vm = `virtualmachines.kubevirt.io/${name}`
  await kubectl('patch', vm, '-n', namespace, '--type=json', '--patch', patch)
}

/**
 * Stands in for the webhooks, for one VM: its preference needs more than 512 MiB (vms-admitter.go),
 * and it cannot migrate (migration-create-admitter.go).
 */
export async function installWebhooks(plane: ControlPlane, vm: string): Promise<void> {
  await refuseWhere(
    plane,
    'virtualmachines',
    `object.metadata.name == '${vm}' && object.spec.template.spec.domain.memory.guest == '512Mi'`,
    recording('vm-refusal'),
  )
  await refuseWhere(
    plane,
    'virtualmachineinstancemigrations',
    `object.spec.vmiName == '${vm}'`,
    'Cannot migrate VMI, Reason: DisksNotLiveMigratable',
  )
}

/** Refuses the objects for which a CEL expression is true. */
async function refuseWhere(
  { apply }: ControlPlane,
  plural: string,
  expression: string,
  message: string,
): Promise<void> {
  const common = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: plural } }
  const rule = { apiGroups: ['kubevirt.io'], apiVersions: ['*'], resources: [plural] }
  const policy = {
    matchConstraints: { resourceRules: [{ ...rule, operations: ['CREATE', 'UPDATE'] }] },
    validations: [{ expression: `!(${expression})`, message }],
  }

  const binding = { policyName: plural, validationActions: ['Deny'] }
  await apply(
    { ...common, kind: 'ValidatingAdmissionPolicy', spec: policy },
    { ...common, kind: 'ValidatingAdmissionPolicyBinding', spec: binding },
  )
}

/** Whether a field differs that is not live-updatable (virt-controller/watch/vm/vm.go). */
function requiresRestart(template: Any, running: Any): boolean {
  const fixed = ({ domain, volumes = [] }: Any) => [
    volumes.filter((one: Any) => !one.persistentVolumeClaim?.hotpluggable),
    domain.cpu?.cores,
    domain.firmware,
  ]

  return !isDeepStrictEqual(fixed(template), fixed(running))
}

/** Plays both until it is stopped. */
export function playKubeVirt({ ask }: ControlPlane): AsyncDisposable {
  const list = async (path: string): Promise<Any[]> => (await ask('GET', path)).body.items ?? []
  const pathOf = ({ metadata: { name, namespace } }: Any, plural: string, base = KUBEVIRT) =>
    `${base}/namespaces/${namespace}/${plural}/${name}`

  const change = (path: string, body: object) => ask('PATCH', path, body)

  async function play(): Promise<void> {
    const instances = new Map<string, Any>(
      (await list(`${KUBEVIRT}/virtualmachineinstances`)).map((one) => [
        `${one.metadata.namespace}/${one.metadata.name}`,
        one,
      ]),
    )

    for (const machine of await list(`${KUBEVIRT}/virtualmachines`)) {
      const { name, namespace } = machine.metadata
      await playMachine(machine, instances.get(`${namespace}/${name}`))
    }

    for (const migration of await list(`${KUBEVIRT}/virtualmachineinstancemigrations`)) {
      const instance = instances.get(`${migration.metadata.namespace}/${migration.spec.vmiName}`)
      if (instance && !migration.status?.phase) await playMigration(migration, instance)
    }

    for (const filling of await list('/apis/cdi.kubevirt.io/v1beta1/datavolumes')) {
      if (!filling.status?.phase) await playFilling(filling)
    }
  }

  async function playMachine(machine: Any, instance: Any): Promise<void> {
    const { metadata, spec } = machine

    async function say(printableStatus: string, conditions: readonly object[] = []): Promise<void> {
      const status = { printableStatus, conditions }
      if (!isDeepStrictEqual(machine.status, status)) {
        await change(`${pathOf(machine, 'virtualmachines')}/status`, { status })
      }
    }

    if (spec.runStrategy === 'Halted' || metadata.deletionTimestamp) {
      if (instance) await ask('DELETE', pathOf(instance, 'virtualmachineinstances'))

      await say('Stopped')
      return
    }

    const { affinity } = spec.template.spec
    if (instance && requiresRestart(spec.template.spec, instance.spec)) {
      // This suspends all live updates, including those of the affinity.
      return say('Running', [recording('restart-required')])
    }

    if (instance) {
      await say('Running')

      // As with vmRolloutStrategy LiveUpdate.
      if (JSON.stringify(instance.spec.affinity) !== JSON.stringify(affinity)) {
        await change(pathOf(instance, 'virtualmachineinstances'), { spec: { affinity } })
      }

      return
    }

    for (const { persistentVolumeClaim: used } of spec.template.spec.volumes ?? []) {
      if (!used) continue

      const path = `/api/v1/namespaces/${metadata.namespace}/persistentvolumeclaims`
      const claim = (await ask('GET', `${path}/${used.claimName}`)).body
      if (claim.status?.phase !== 'Bound') return void (await say('ErrorPvcNotFound'))
    }

    const [nodeName] = affinity ? await admittedNodes(affinity) : ['sim-a-01']
    if (!nodeName) return say('ErrorUnschedulable')

    const owner = { apiVersion: 'kubevirt.io/v1', kind: 'VirtualMachine', controller: true }
    await ask('POST', `${KUBEVIRT}/namespaces/${metadata.namespace}/virtualmachineinstances`, {
      apiVersion: 'kubevirt.io/v1',
      kind: 'VirtualMachineInstance',
      metadata: {
        name: metadata.name,
        ...spec.template.metadata,
        ownerReferences: [{ ...owner, name: metadata.name, uid: metadata.uid }],
      },
      spec: spec.template.spec,
      status: {
        phase: 'Running',
        nodeName,
        guestOSInfo: { name: 'stand-in' },
        interfaces: [{ name: 'default', ipAddress: '10.0.0.7', ipAddresses: ['10.0.0.7'] }],
        phaseTransitionTimestamps: [{ phase: 'Running', phaseTransitionTimestamp: now() }],
      },
    })
  }

  /** The nodes that an affinity admits, in the order of its terms. */
  async function admittedNodes({ nodeAffinity }: Any): Promise<string[]> {
    const nodes = (await list('/api/v1/nodes')).map(({ metadata }) => metadata)
    const labelled = (key: string): string[] =>
      nodes.filter(({ labels = {} }) => key in labels).map(({ name }) => name)

    return nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms.flatMap(
      (term: Any) => term.matchFields?.[0].values ?? labelled(term.matchExpressions[0].key),
    )
  }

  async function playMigration(migration: Any, instance: Any): Promise<void> {
    const targetNode = migration.spec.addedNodeSelector?.['kubernetes.io/hostname']
    // Without a target, it waits as if its pod could not be scheduled.
    if (!targetNode || !(await admitsTargetPod(instance))) return

    // The target pod has the instance's affinity (virt-controller/watch/migration/migration.go).
    const { affinity } = instance.spec
    if (affinity && !(await admittedNodes(affinity)).includes(targetNode)) return

    const startTimestamp = now()
    const path = pathOf(instance, 'virtualmachineinstances')
    const state = { startTimestamp, sourceNode: instance.status.nodeName, targetNode }
    await change(path, { status: { migrationState: state } })

    const migrationState = { ...state, completed: true, endTimestamp: startTimestamp }
    await change(path, { status: { nodeName: targetNode, migrationState } })

    const done = `${pathOf(migration, 'virtualmachineinstancemigrations')}/status`
    await change(done, { status: { phase: 'Succeeded' } })
  }

  /** Asks the API server for a second pod like the instance's, if a test has created one. */
  async function admitsTargetPod({ metadata }: Any): Promise<boolean> {
    const pods = `/api/v1/namespaces/${metadata.namespace}/pods`
    const source = await ask('GET', `${pods}/virt-launcher-${metadata.name}`)
    if (source.status === 404) return true

    const target = { metadata: { name: 'target' }, spec: source.body.spec }
    return (await ask('POST', `${pods}?dryRun=All`, target)).status === 201
  }

  async function playFilling(filling: Any): Promise<void> {
    const { labels, name, namespace, uid } = filling.metadata
    const owner = { apiVersion: filling.apiVersion, kind: filling.kind, name, uid }
    await ask('POST', `/api/v1/namespaces/${namespace}/persistentvolumeclaims`, {
      metadata: { name, labels, ownerReferences: [{ ...owner, controller: true }] },
      spec: filling.spec.pvc,
    })

    const path = pathOf(filling, 'datavolumes', '/apis/cdi.kubevirt.io/v1beta1')
    await change(`${path}/status`, { status: recording('imported') })
  }

  let isStopped = false
  const ended = (async () => {
    while (!isStopped) {
      await play().catch(() => undefined)
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
  })()

  return {
    async [Symbol.asyncDispose]() {
      isStopped = true
      await ended
    },
  }
}
