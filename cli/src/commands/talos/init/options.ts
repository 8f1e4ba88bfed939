/** The flags of `talos init`. */
import { isIP } from 'node:net'
import { checkName } from '@keelson/shared/model'
import { usageError } from '../../../errors/index.ts'
import { platformFlags } from '../../../servers/index.ts'
import { type Installer, parseInstaller, withPort } from '../../../talos/index.ts'
import { repeated, required, text, valueFlag } from '../../../verb/index.ts'
import { type BundleOptionValues, bundleOptionFlags } from '../../bundle/index.ts'

/** A value for the node with this address, or for every node. */
export interface NodeValue {
  readonly node?: string
  readonly value: string
}

/** A node's IP address, and the "host:port" of its Talos API. */
export interface NodeAddress {
  readonly host: string
  readonly endpoint: string
}

/** The parsed flags. */
export interface InitOptions extends BundleOptionValues {
  readonly name: string | undefined
  readonly registry: string
  readonly from: string | undefined
  readonly systemDisk: readonly NodeValue[]
  readonly poolDisk: readonly NodeValue[]
  readonly patch: readonly NodeValue[]
  readonly image: Installer | undefined
  readonly endpoint: string | undefined
  readonly bundle: string | undefined
  readonly domain: string | undefined
  readonly addresses: string | undefined
}

/** Their declarations. */
export const initFlags = {
  name: valueFlag('name', 'name of the cluster and its context (default: talos)', (name) =>
    checkName('cluster', name),
  ),
  registry: required(
    text('address', "registry path to push Keelson's images to; http:// disables TLS"),
  ),
  from: text('directory', 'output of make image (default: dist)', { complete: 'file' }),
  systemDisk: repeated('[node=]device', 'disk to erase and install Talos on', parseNodeValue),
  poolDisk: repeated('[node=]device', 'empty disk for the storage pool', parseNodeValue),
  patch: repeated('[node=]file', 'patch for the machine configuration', parseNodeValue),
  image: valueFlag('image', 'Talos installer (default: from the Image Factory)', parseInstaller),
  endpoint: valueFlag('url', 'URL of the Kubernetes API (default: the first node)', parseEndpoint),
  bundle: text('name', 'bundle or bundle file (default: paas-full)', { complete: 'file' }),
  domain: platformFlags.domain,
  addresses: platformFlags.addresses,
  ...bundleOptionFlags,
} as const

function parseNodeValue(given: string): NodeValue {
  const [, node = '', value = ''] = /^([^=]*)=(.*)$/.exec(given) ?? []
  return isIP(node) ? { node, value } : { value: given }
}

function parseEndpoint(given: string): string {
  if (/^https:\/\/[^/\s]+:\d+$/.test(given)) return given
  throw usageError(`"${given}" is not a URL such as https://10.0.0.4:6443`)
}

/** INVALID_ARGUMENT for a malformed or repeated address, and for a flag that names another node. */
export function parseNodes(given: readonly string[], options: InitOptions): readonly NodeAddress[] {
  const nodes = given.map((address) => {
    const endpoint = withPort(address)
    const host = endpoint.replace(/^\[?(.*?)\]?:\d+$/, '$1')
    if (!isIP(host)) throw usageError(`"${address}" is not an IP address`)
    return { endpoint, host }
  })

  const hosts = nodes.map(({ host }) => host)
  const twice = hosts.find((host, index) => hosts.indexOf(host) !== index)
  if (twice) throw usageError(`${twice} is listed twice`)

  for (const { node, value } of [...options.systemDisk, ...options.poolDisk, ...options.patch]) {
    if (node && !hosts.includes(node)) throw usageError(`${node}=${value} names an unlisted node`)
  }

  return nodes
}

/** The values that name a node, or else those for every node. */
export function valuesFor(host: string, values: readonly NodeValue[]): readonly NodeValue[] {
  const own = values.filter(({ node }) => node === host)
  return own.length > 0 ? own : values.filter(({ node }) => node === undefined)
}

/** "host:port", with brackets around an IPv6 address. */
export function atPort(host: string, port: number): string {
  return isIP(host) === 6 ? `[${host}]:${port}` : `${host}:${port}`
}
