/**
 * Halts the KubeVirt VMs of suspended tenants. It works on KubeVirt's objects, so it also stops VMs
 * that have no record, or whose VMInstance is invalid.
 */
import { areVmsSuspended, onSuspensionChange } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { watchKubeVirt } from './engine.ts'
import { type KubeVirtVm, type KubeVirtVmi, VIRTUAL_MACHINES } from './objects.ts'
import { APPLIED_STRATEGY, runStrategyOf, SUSPENDED_STRATEGY } from './strategy.ts'

/** The key that stands for all VMs. */
const ALL = 'all'
const FIND_KUBEVIRT_MS = 15_000

/** Creates the controller; its keys are "namespace/name". */
export function createVmSuspensionController(world: ControllerContext): Controller {
  const { api, cluster } = world
  const engine = watchKubeVirt(world)
  let enqueue: (key: string) => void = () => undefined

  return {
    name: 'suspended VMs',
    follow(look) {
      enqueue = look
      engine.follow((key) => look(key))
      onSuspensionChange(cluster, () => look(ALL))
      look(ALL)
    },
    async reconcile(key) {
      const found = await engine.find()
      if (!found) return FIND_KUBEVIRT_MS

      const vms = found.machines.all()
      if (key === ALL) {
        for (const one of vms.keys()) enqueue(one)
      }

      const vm = vms.get(key)
      if (!vm) return undefined

      const patch = (await areVmsSuspended(cluster, vm.metadata.namespace!))
        ? planHalt(vm, found.instances.all().get(key))
        : planResume(vm)
      if (patch) await api.patch(VIRTUAL_MACHINES, key, patch)
      return undefined
    },
  }
}

/** The merge patch that halts a VM, if it needs one. */
export function planHalt(vm: KubeVirtVm, instance: KubeVirtVmi | undefined): object | undefined {
  const strategy = runStrategyOf(vm.spec)
  if (strategy === 'Halted') return undefined

  // KubeVirt would run a finished guest a second time when its strategy is restored.
  const hasGuest = instance && !['Succeeded', 'Failed'].includes(instance.status?.phase ?? '')
  if (strategy !== 'Always' && !hasGuest) return undefined

  // Keelson restarts its own VMs from their records, which may be stopped or moved meanwhile.
  const isOwn = vm.metadata.annotations?.[APPLIED_STRATEGY] !== undefined
  const annotations = isOwn ? { [APPLIED_STRATEGY]: 'Halted' } : { [SUSPENDED_STRATEGY]: strategy }
  return strategyPatch(vm, 'Halted', annotations)
}

/** The merge patch that gives another controller's VM its run strategy back, if it needs one. */
export function planResume(vm: KubeVirtVm): object | undefined {
  const former = vm.metadata.annotations?.[SUSPENDED_STRATEGY]
  if (former === undefined) return undefined

  const current = runStrategyOf(vm.spec)
  return strategyPatch(vm, current === 'Halted' ? former : current, { [SUSPENDED_STRATEGY]: null })
}

function strategyPatch(
  { metadata: { resourceVersion }, spec }: KubeVirtVm,
  runStrategy: string,
  annotations: object,
): object {
  // KubeVirt refuses a VM that has both fields.
  const power = spec.running === undefined ? { runStrategy } : { running: runStrategy !== 'Halted' }
  return { metadata: { annotations, resourceVersion }, spec: power }
}
