/** Keeps examples from reaching anything but their stand-ins. */
import { Socket } from 'node:net'
import { vi } from 'vitest'
import { parseSshAddress } from '../../cli/src/servers/ssh/address.ts'
import type { ParsedCommand } from './command-lines.ts'

/** A stand-in has a free port. The lower ones belong to this machine's own services. */
const FIRST_FREE_PORT = 1_024

/** Whether "host:port" can be a stand-in. */
export function isStandIn(endpoint: string): boolean {
  const port = /^(?:127\.0\.0\.\d+|localhost):(\d+)$/.exec(endpoint)?.[1]
  return Number(port) >= FIRST_FREE_PORT
}

/** The hosts and client configurations that a command names, other than stand-ins. */
export function outsideTargets(
  words: readonly string[],
  { values, verb }: ParsedCommand,
  clientConfigs: readonly string[],
): string[] {
  const urls = words.flatMap((word) => word.match(/(?<=:\/\/(?:[^/@]*@)?)[^/@=]+(?=[/=]|$)/g) ?? [])

  // An SSH address needs no scheme.
  const logins = textsOf(verb.flags?.hostKey ? [values.servers, values.url, values.witness] : [])
    .map(parseSshAddress)
    .concat(((values.ssh ?? []) as [string, { host: string }][]).map(([, target]) => target))
    .map(({ host, port = 22 }) => `${host}:${port}`)

  const configs = verb.flags?.kubeconfig || verb.flags?.talosconfig ? values : {}
  return [
    ...new Set([...urls, ...logins].filter((endpoint) => !isStandIn(endpoint))),
    ...textsOf([configs.kubeconfig, configs.talosconfig]).filter(
      (file) => !clientConfigs.includes(file),
    ),
  ]
}

function textsOf(values: readonly unknown[]): string[] {
  return values.flat().filter((value) => typeof value === 'string')
}

/** The connections that were refused, as "host:port". */
export interface Confinement extends Disposable {
  readonly refused: readonly string[]
}

/**
 * Refuses this process's TCP connections to anything but stand-ins, because commands also find
 * hosts in files, defaults and answers. `routes` has the loopback port that replaces a "host:port".
 */
export function confineConnections(routes: Readonly<Record<string, number>> = {}): Confinement {
  const refused: string[] = []
  const { connect } = Socket.prototype

  function confined(this: Socket, ...args: unknown[]): Socket {
    // `net.connect` passes its arguments on as one array.
    const [first, second] = args.flat()
    const options: { host?: string; path?: string; port?: unknown } =
      typeof first === 'object' ? first! : { port: first, host: String(second) }

    const endpoint = `${options.host ?? 'localhost'}:${options.port}`

    const port = routes[endpoint]
    if (port) return Reflect.apply(connect, this, [{ host: '127.0.0.1', port }])
    if (options.path || isStandIn(endpoint)) return Reflect.apply(connect, this, args)

    refused.push(endpoint)
    return this.destroy(new Error(`${endpoint} is not a stand-in`))
  }

  const spy = vi.spyOn(Socket.prototype, 'connect').mockImplementation(confined)
  return { refused, [Symbol.dispose]: () => spy.mockRestore() }
}
