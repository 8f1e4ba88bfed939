/** Makes the same calls to the real and the fake Talos API, to compare their answers. */
import { HardwareInventory } from '@keelson/shared/api'
import { hardwareInventoryCodec } from '@keelson/shared/codec'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { DiskFacts } from '@keelson/shared/model'
import { ContainerdNamespace, MachineServiceService } from '@keelson/shared/talos-api'
import {
  hasAgent,
  readMachine,
  readMachineConfigs,
  readTalosBootId,
  readTalosConfig,
  stageMachineConfig,
  type TalosConnection,
  withTalos,
} from '../../cli/src/talos/index.ts'
import type { FakeTalosState } from './fake-services.ts'
import { INSTALLER } from './guest/config.ts'

type Role = FakeTalosState['role']

const ROLES: readonly Role[] = ['os:admin', 'os:operator', 'os:reader', 'os:etcd:backup']
const MISSING_IMAGE = 'registry.test/missing:v1.11.7'
const { etcdMemberList, imagePull, read, upgrade } = MachineServiceService

/** None of them reboots or reconfigures the node. */
const PROBES: Readonly<Record<string, (talos: TalosConnection) => Promise<unknown>>> = {
  machine: readMachine,
  'boot ID length': async (talos) => (await readTalosBootId(talos)).length,
  agent: hasAgent,
  'missing file': (talos) => talos.collect(read, { path: '/var/missing' }),
  'resource type of 1.14': (talos) => talos.list('runtime', 'BootIDs.runtime.talos.dev'),
  'etcd members': (talos) => talos.call(etcdMemberList, {}),
  async 'dry run of the configuration'(talos) {
    const { active, next } = await readMachineConfigs(talos)
    await stageMachineConfig(talos, next, { dryRun: true })
    return { isStaged: active !== next }
  },
  pull: (talos) => pull(talos, INSTALLER),
  'pull of a missing image': (talos) => pull(talos, MISSING_IMAGE),
  'upgrade to a missing image': (talos) => talos.call(upgrade, { image: MISSING_IMAGE }),
}

function pull(talos: TalosConnection, reference: string): Promise<unknown> {
  return talos.call(imagePull, { namespace: ContainerdNamespace.NS_SYSTEM, reference })
}

/** Runs `act` on the talosconfig's only node. */
export function onNode<T>(
  talosconfig: string,
  act: (talos: TalosConnection) => Promise<T>,
): Promise<T> {
  const limits = { timeoutMs: 300_000, signal: AbortSignal.any([]) }
  return withTalos(readTalosConfig(talosconfig), limits, act)
}

/** The answers by probe and role. `login` returns a talosconfig for a role. */
export async function probeApi(login: (role: Role) => Promise<string>): Promise<object> {
  const answers: Record<string, object> = {}
  for (const role of ROLES) {
    await onNode(await login(role), async (talos) => {
      for (const [name, probe] of Object.entries(PROBES)) {
        answers[name] = { ...answers[name], [role]: await probe(talos).catch(describeError) }
      }
    })
  }

  return answers
}

/** Talos' own error, if the client has wrapped it. */
function describeError(error: Error): string {
  const original = error.cause instanceof KeelsonError ? error.cause : KeelsonError.from(error)
  return `${original.code}: ${errorChain(original)}`
}

/** The usage of each disk in the JSON output of `talos hardware show`. */
export function diskUsages(report: unknown): Record<string, string | undefined> {
  const { sections } = hardwareInventoryCodec.read(HardwareInventory.fromJSON(report), 'talos')
  const { disks } = sections.find(({ name }) => name === 'disks')!.facts as DiskFacts
  return Object.fromEntries(disks.map(({ kernelName, usage }) => [kernelName, usage]))
}
