/**
 * A fake of a Talos node's machine API: gRPC over mutual TLS with Ed25519 keys, which answers
 * from resources as talosctl prints them, and from /proc of a recorded tree.
 */
import type { webcrypto } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Metadata,
  Server,
  ServerCredentials,
  type ServerWritableStream,
  status,
} from '@grpc/grpc-js'
import { createAuthority, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import {
  CPUInfo,
  type ListRequest,
  type ListResponse,
  MachineServiceService,
  StateService,
} from '@keelson/shared/talos-api'
import { parseAllDocuments, stringify } from 'yaml'
import { unpublishedFields } from './definitions.ts'

/** What the double answers from. */
export interface TalosRecording {
  /** Documents of `talosctl get … -o yaml`. */
  readonly resourcesYaml: string
  /** Root with /proc/cpuinfo and /proc/meminfo. */
  readonly sysroot: string
}

/** A host that listens. */
export interface TalosDouble {
  /** "127.0.0.1:port". */
  readonly address: string
  /** Name by which calls ask for this host. */
  readonly node: string
  /** A talosconfig with one context, as talosctl writes it. */
  readonly talosconfig: string
  close(): void
}

interface Resource {
  readonly node: string
  readonly metadata: { readonly namespace: string; readonly type: string; readonly id: string }
  readonly spec: unknown
}

/** Starts one on a free port of the loopback. */
export async function startTalosDouble(recording: TalosRecording): Promise<TalosDouble> {
  const parts = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(await createAuthority({ name: 'talos', ...parts }), parts)
  const issue = async (usage: 'serverAuth' | 'clientAuth') => {
    const keys = await crypto.subtle.generateKey('Ed25519', true, ['sign', 'verify'])
    const { privateKey, publicKey } = keys as webcrypto.CryptoKeyPair
    const names = [{ type: 'ip', value: '127.0.0.1' }] as const
    const request = { commonName: 'talos', publicKey, usage, names, validForMs: 3_600_000 }
    const der = Buffer.from(await crypto.subtle.exportKey('pkcs8', privateKey)).toString('base64')
    const pem = (label: string) => `-----BEGIN ${label}-----\n${der}\n-----END ${label}-----\n`
    return { certificate: await authority.sign(request), pem }
  }
  const own = await issue('serverAuth')
  const user = await issue('clientAuth')
  const resources = parseAllDocuments(recording.resourcesYaml).map((one) => one.toJS() as Resource)
  const foreign = resources.flatMap(({ metadata, spec }) => unpublishedFields(metadata.type, spec))
  if (foreign.length > 0) throw new Error(`Talos has no such fields: ${foreign.join(', ')}`)
  const node = resources[0]!.node

  const server = new Server()
  serveResources(server, resources, node)
  serveMachine(server, recording.sysroot)
  const credentials = ServerCredentials.createSsl(
    Buffer.from(authority.certificatePem),
    [
      {
        cert_chain: Buffer.from(own.certificate),
        private_key: Buffer.from(own.pem('PRIVATE KEY')),
      },
    ],
    true,
  )
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', credentials, (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  )
  const address = `127.0.0.1:${port}`
  const base64 = (text: string) => Buffer.from(text).toString('base64')
  const context = {
    endpoints: [address],
    nodes: [node],
    ca: base64(authority.certificatePem),
    crt: base64(user.certificate),
    key: base64(user.pem('ED25519 PRIVATE KEY')),
  }
  const talosconfig = stringify({ context: 'lab', contexts: { lab: context } })
  return { address, node, talosconfig, close: () => server.forceShutdown() }
}

function serveResources(server: Server, resources: readonly Resource[], node: string): void {
  server.addService(StateService as never, {
    list(call: ServerWritableStream<ListRequest, ListResponse>) {
      if (!isMeant(call.metadata, node))
        return call.emit('error', { code: status.UNAVAILABLE, details: 'no route to that node' })
      const { namespace, type } = call.request
      for (const { metadata, spec } of resources)
        if (metadata.namespace === namespace && metadata.type === type)
          call.write({ resource: { metadata, spec: { yamlSpec: stringify(spec) } } })
      call.end()
    },
  })
}

/** An endpoint hands calls on to the node they name. */
function isMeant(metadata: Metadata, node: string): boolean {
  const [wanted] = metadata.get('node')
  return wanted === undefined || wanted === node
}

type Answer = (error: null, response: unknown) => void

function serveMachine(server: Server, sysroot: string): void {
  const proc = (file: string) => readFileSync(join(sysroot, 'proc', file), 'utf8')
  server.addService(MachineServiceService as never, {
    cpuInfo: (_: unknown, answer: Answer) =>
      answer(null, { messages: [{ cpuInfo: proc('cpuinfo').trim().split('\n\n').map(cpuOf) }] }),
    memory(_: unknown, answer: Answer) {
      const memtotal = BigInt(/MemTotal:\s+(\d+)/.exec(proc('meminfo'))![1]!)
      answer(null, { messages: [{ meminfo: { memtotal } }] })
    },
  })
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
