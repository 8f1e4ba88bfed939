/** The methods of the fake Talos API, with the roles and errors in recorded/answers.yaml. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { status } from '@grpc/grpc-js'
import {
  ApplyMode,
  CPUInfo,
  type ListRequest,
  ListResponse,
  MachineConfigSpec,
} from '@keelson/shared/talos-api'
import { stringify } from 'yaml'
import { hasType, unpublishedFields } from './definitions.ts'
import { type FakeImage, type FakeNode, resourcesOf } from './fake-node.ts'

/** What the API answers from. Tests may change it at any time. */
export interface FakeTalosState {
  nodes: readonly FakeNode[]
  /** The caller's role. */
  role: 'os:admin' | 'os:operator' | 'os:reader' | 'os:etcd:backup'
  /** The installer images that can be pulled. */
  readonly images: Map<string, FakeImage>
  /** Every change, such as "192.0.2.1 rebooting". */
  readonly log: string[]
  /** Throws for an invalid machine configuration. */
  validate?(config: string): Promise<unknown>
}

/** Returns the response, or for a stream an array of them. */
export type FakeMethod = (node: FakeNode, request: never) => unknown

/** Ends a call with a gRPC status. */
export function fail(code: status, details: string): never {
  throw Object.assign(new Error(details), { code, details })
}

/** Each of these roles may call the methods of those before it. */
export function requireRole({ role }: FakeTalosState, least: FakeTalosState['role']): void {
  const roles = ['os:reader', 'os:operator', 'os:admin']
  if (roles.indexOf(role) < roles.indexOf(least)) fail(status.PERMISSION_DENIED, 'not authorized')
}

/** The resource API. */
export function stateMethods(state: FakeTalosState): Record<string, FakeMethod> {
  return {
    list(node, { namespace, type }: ListRequest) {
      if (namespace === 'config' && type === 'MachineConfigs.config.talos.dev') {
        requireRole(state, 'os:admin')
        return [...configOf('persistent', node.stagedConfig), ...configOf('v1alpha1', node.config)]
      }

      if (!hasType(node.version, type)) {
        fail(status.PERMISSION_DENIED, `resource type "${type}" is not supported`)
      }

      return resourcesOf(node)
        .filter(({ metadata }) => metadata.namespace === namespace && metadata.type === type)
        .map(({ metadata, spec }) => {
          const foreign = unpublishedFields(type, spec)
          if (foreign.length > 0) fail(status.INTERNAL, `Talos has no such fields: ${foreign}`)
          return ListResponse.fromPartial({
            resource: { metadata, spec: { yamlSpec: stringify(spec) } },
          })
        })
    },
  }
}

function configOf(id: string, yaml: string | undefined): ListResponse[] {
  if (yaml === undefined) return []

  const protoSpec = Buffer.from(
    MachineConfigSpec.encode({ yamlMarshalled: Buffer.from(yaml) }).finish(),
  )

  return [ListResponse.fromPartial({ resource: { metadata: { id }, spec: { protoSpec } } })]
}

/** The methods of the machine API that change nothing. */
export function readingMethods(state: FakeTalosState): Record<string, FakeMethod> {
  const proc = (node: FakeNode, file: string): string =>
    readFileSync(join(node.hardware!.sysroot, 'proc', file), 'utf8')

  return {
    cpuInfo: (node) => ({
      messages: [{ cpuInfo: proc(node, 'cpuinfo').trim().split('\n\n').map(cpuOf) }],
    }),
    memory(node) {
      const memtotal = BigInt(/MemTotal:\s+(\d+)/.exec(proc(node, 'meminfo'))![1]!)
      return { messages: [{ meminfo: { memtotal } }] }
    },
    version: (node) => ({
      messages: [{ version: { tag: node.version }, platform: { name: 'metal' } }],
    }),
    list: (node, { root }: { root: string }) =>
      node.hasAgent
        ? [{ name: root }]
        : fail(status.UNKNOWN, `lstat ${root}: no such file or directory`),
    read(node, { path }: { path: string }) {
      requireRole(state, 'os:admin')

      if (path === '/proc/sys/kernel/random/boot_id') {
        return [{ bytes: Buffer.from(`${node.bootId}\n`) }]
      }

      return fail(status.NOT_FOUND, `stat ${path}: no such file or directory`)
    },
    etcdMemberList() {
      const members = state.nodes.map(({ address, hostname }) => ({
        hostname,
        peerUrls: [`https://${address}:2380`],
        isLearner: false,
      }))

      return { messages: [{ members }] }
    },
  }
}

/** The methods of the machine API that change a node. */
export function changingMethods(state: FakeTalosState): Record<string, FakeMethod> {
  function pull(image: string, code: status, context: string): FakeImage {
    const cause = `failed to resolve reference "${image}": ${image}: not found`
    const message = `${context}: 1 error(s) occurred:\n\tfailed to pull image "${image}": ${cause}`
    return state.images.get(image) ?? fail(code, message)
  }

  async function restart(node: FakeNode, stage: string, image?: FakeImage): Promise<void> {
    node.stage = stage
    state.log.push(`${node.address} ${stage}`)

    const bootId = await node.powerCycle()
    const config = node.stagedConfig ?? node.config
    Object.assign(node, image, { bootId, config, stagedConfig: undefined, stage: 'running' })
    state.log.push(`${node.address} running`)
  }

  return {
    async applyConfiguration(
      node,
      request: { data: Uint8Array; mode: ApplyMode; dryRun: boolean },
    ) {
      requireRole(state, 'os:admin')
      if (request.mode !== ApplyMode.STAGED) fail(status.UNIMPLEMENTED, 'the fake only stages')

      const config = Buffer.from(request.data).toString()
      await state
        .validate?.(config)
        .catch(({ message }: Error) => fail(status.INVALID_ARGUMENT, message))

      if (request.dryRun) return

      node.stagedConfig = config
      state.log.push(`${node.address} staged`)
    },
    imagePull(_, { reference }: { reference: string }) {
      requireRole(state, 'os:operator')
      pull(reference, status.NOT_FOUND, 'error pulling image')
    },
    reboot(node) {
      requireRole(state, 'os:operator')
      void restart(node, 'rebooting')
    },
    upgrade(node, { image }: { image: string }) {
      requireRole(state, 'os:admin')
      const installer = pull(image, status.UNKNOWN, `error validating installer image "${image}"`)
      void restart(node, 'upgrading', installer)
    },
  }
}

function cpuOf(block: string): CPUInfo {
  const value = (name: string) => new RegExp(`^${name}\\s*: (.*)$`, 'm').exec(block)?.[1] ?? ''
  return CPUInfo.fromPartial({
    processor: Number(value('processor')),
    vendorId: value('vendor_id'),
    cpuFamily: value('cpu family'),
    model: value('model'),
    modelName: value('model name'),
    stepping: value('stepping'),
    microcode: value('microcode'),
    physicalId: value('physical id'),
    coreId: value('core id'),
    flags: value('flags').split(' '),
    addressSizes: value('address sizes'),
  })
}
