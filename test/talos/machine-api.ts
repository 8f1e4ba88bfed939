/** A fake Talos endpoint: gRPC over mutual TLS with Ed25519 keys, which proxies to fake nodes. */
import type { webcrypto } from 'node:crypto'
import {
  Server,
  ServerCredentials,
  type ServerWritableStream,
  type sendUnaryData,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js'
import { createAuthority, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { MachineServiceService, StateService } from '@keelson/shared/talos-api'
import { stringify } from 'yaml'
import type { FakeNode } from './fake-node.ts'
import {
  changingMethods,
  type FakeMethod,
  type FakeTalosState,
  fail,
  readingMethods,
  requireRole,
  stateMethods,
} from './fake-services.ts'

/** A listening endpoint. */
export interface FakeTalos extends FakeTalosState, Disposable {
  /** "127.0.0.1:port". */
  readonly address: string
  /** A talosconfig with one context, as talosctl writes it. */
  readonly talosconfig: string
}

/** Listens on a free loopback port. */
export async function startFakeTalos(nodes: readonly FakeNode[]): Promise<FakeTalos> {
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
  const state: FakeTalosState = { nodes, role: 'os:admin', images: new Map(), log: [] }
  const server = new Server()
  const machine = { ...readingMethods(state), ...changingMethods(state) }
  server.addService(StateService as never, proxied(state, stateMethods(state)))
  server.addService(MachineServiceService as never, proxied(state, machine))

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
    nodes: nodes.map((node) => node.address),
    ca: base64(authority.certificatePem),
    crt: base64(user.certificate),
    key: base64(user.pem('ED25519 PRIVATE KEY')),
  }

  const talosconfig = stringify({ context: 'lab', contexts: { lab: context } })
  return Object.assign(state, {
    address,
    talosconfig,
    [Symbol.dispose]: () => server.forceShutdown(),
  })
}

type Call = ServerWritableStream<never, unknown>

/** Passes each call to the node that its metadata names. */
export function proxied(
  state: FakeTalosState,
  methods: Record<string, FakeMethod>,
): UntypedServiceImplementation {
  async function handle(
    method: FakeMethod,
    call: Call,
    respond?: sendUnaryData<unknown>,
  ): Promise<void> {
    try {
      const [wanted] = [...call.metadata.get('node'), ...call.metadata.get('nodes')]
      const node = state.nodes.find(({ address }) => wanted === undefined || address === wanted)
      if (!node || node.stage === 'off') fail(status.UNAVAILABLE, 'no route to that node')

      // The backup role may list etcd's members too.
      if (method !== methods.etcdMemberList) requireRole(state, 'os:reader')

      const response = await method(node, call.request)
      if (respond) return respond(null, response ?? {})

      for (const message of response as unknown[]) call.write(message)
      call.end()
    } catch (error) {
      if (respond) respond(error as Error)
      else call.emit('error', error)
    }
  }

  return Object.fromEntries(
    Object.entries(methods).map(([name, method]) => [name, handle.bind(undefined, method)]),
  ) as never
}
