/** Declares the operator's choices for a setup, and reads them from flags or an answers file. */
import { dirname, join, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { readDocument } from '../../files/index.ts'
import type { Terminal } from '../../terminal/index.ts'
import {
  type Arguments,
  choice,
  type Flags,
  type Invocation,
  labels,
  repeated,
  text,
  texts,
  toggle,
  valueFlag,
} from '../../verb/index.ts'
import { sshLoginFlags } from '../ssh/index.ts'
import { checkAddress, checkCidr, checkRange, subnetOf } from './ipv4.ts'
import { checkIpv6Gateway, checkIpv6Range } from './ipv6.ts'

const FILE = { complete: 'file' }

/** Flags for logging in to several servers. */
export const loginFlags = {
  identityFile: sshLoginFlags.identityFile,
  hostKey: texts(
    'fingerprint',
    'SSH host key to trust, "SHA256:…"; may be repeated (default: ask)',
  ),
}

/** The choices of both `cluster init` and `node add`. */
export const serverFlags = {
  disks: texts('[node:]device|blank', 'disks for the pool, or all blank ones; may be repeated'),
  wipe: toggle('destroy the data on the disks that --disks names'),
  adoptPools: toggle('keep the pools of a lost cluster, on each server without --disks'),
  poolDirectory: valueFlag(
    'path',
    'directory for the pool of servers without a data disk',
    checkDirectory,
  ),
  drbd: choice(
    ['linbit', 'apt', '8.4'],
    "install DRBD 9 from LINBIT's repository or the servers' APT sources, or use the kernel's 8.4",
  ),
  drbdPackage: repeated('file', 'install DRBD 9 from this .deb; may be repeated', String, FILE),
  drbdSpaas: toggle(
    'let DRBD builds download a kernel patch from spaas.drbd.io if Coccinelle fails',
  ),
  clusterNetwork: valueFlag(
    'cidr',
    'subnet of the API and etcd (default: that of the SSH addresses)',
    checkCidr,
  ),
  replicationNetwork: valueFlag(
    'cidr',
    'subnet for DRBD, overlays and live migration (default: the cluster network)',
    checkCidr,
  ),
  emulation: toggle('accept servers without KVM, which run VMs slowly'),
  label: labels('label of the new nodes; may be repeated'),
  ...loginFlags,
}

/** The choices of `cluster init`. */
export const clusterFlags = {
  witness: text(
    'address',
    'small third server that only votes in etcd, for a cluster of two servers',
  ),
  subnet: valueFlag(
    'cidr',
    'subnet of the default network (default: 10.100.0.0/22, if unused)',
    (value) => subnetOf(checkCidr(value)),
  ),
  dns: repeated(
    'address',
    "DNS server for VMs; may be repeated (default: the servers')",
    checkAddress,
  ),
  uplink: text(
    'interface|nat|none',
    "interface to bridge, which allows floating IPs (default: nat, through the servers' addresses)",
  ),
  uplinkRange: valueFlag('first-last', 'unused addresses on the bridged uplink', checkRange),
  uplinkGateway: valueFlag(
    'address/length',
    'gateway of the bridged uplink (default: detected)',
    checkCidr,
  ),
  uplinkIpv6Gateway: valueFlag(
    'address/64',
    'IPv6 gateway of the bridged uplink',
    checkIpv6Gateway,
  ),
  ipv6Range: valueFlag(
    'cidr',
    'IPv6 range that the gateway routes to the cluster; the default network gets a /64 of it',
    checkIpv6Range,
  ),
  transitEncryption: choice(
    ['on', 'off'],
    'encrypt replication and overlay traffic with WireGuard (default: on)',
  ),
  sshKey: text('file', 'public keys for new VMs (default: yours in ~/.ssh or ssh-agent)', FILE),
  ...serverFlags,
}

/** Values of `loginFlags`. */
export type LoginAnswers = Invocation<Arguments, typeof loginFlags>['flags']
/** Values of `serverFlags`. */
export type ServerAnswers = Invocation<Arguments, typeof serverFlags>['flags']
/** Values of `clusterFlags`, and the servers' SSH addresses. */
export type Answers = Invocation<Arguments, typeof clusterFlags>['flags'] & {
  readonly servers: readonly string[]
}

const FILE_KEYS: Flags = { servers: texts('address', 'SSH addresses'), ...clusterFlags }

function checkDirectory(path: string): string {
  if (/^(\/\w[\w.-]*)+\/?$/.test(path)) return path
  throw usageError(`"${path}" is not an absolute path such as /srv/pool`)
}

/** Adds the answers of a YAML file whose keys are flag names. Flags override the file. */
export async function withAnswersFile<A extends object>(
  given: A,
  file: string,
  terminal: Terminal,
  keys: Flags = FILE_KEYS,
): Promise<A> {
  const path = resolve(terminal.directory, file)
  const content = await readDocument(path, file)
  const example = keys.servers ? 'servers: [ssh://a, ssh://b, ssh://c]' : 'FLAG: VALUE'
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    throw usageError(`${file} must be a mapping, such as "${example}"`)
  }

  const locate = (named: string): string =>
    named.startsWith('~/')
      ? join(terminal.homeDirectory, named.slice(2))
      : resolve(dirname(path), named)

  const answers: Record<string, unknown> = Object.fromEntries(Object.entries(given))
  for (const [key, value] of Object.entries(content)) {
    const name = key.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
    if (!Object.hasOwn(keys, name)) {
      throw usageError(
        `${file}: unknown key "${key}"`,
        `the keys are ${keys.servers ? '"servers" and ' : ''}the setup flags`,
      )
    }

    try {
      const parsed = parseValue(keys[name]!, value, locate)
      if (isAbsent(answers[name])) answers[name] = parsed
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error
      throw usageError(`${file}: ${key}: ${error.message}`)
    }
  }

  return answers as A
}

function isAbsent(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0)
}

function parseValue(
  flag: Flags[string],
  value: unknown,
  locate: (path: string) => string,
): unknown {
  if (flag.placeholder === '') {
    if (typeof value !== 'boolean') throw usageError('must be true or false')
    return value
  }

  if (Array.isArray(value) && flag.absent === undefined) throw usageError('must be a single value')
  return [value].flat().reduce((before: unknown, item: unknown) => {
    if (typeof item !== 'string' && typeof item !== 'number') {
      throw usageError(`must have the form ${flag.placeholder}`)
    }

    return flag.parse(flag.complete === 'file' ? locate(String(item)) : String(item), before)
  }, flag.absent)
}
