/** Declares the operator's choices for `platform install`. */
import { usageError } from '../../errors/index.ts'
import {
  type Arguments,
  choice,
  type Invocation,
  text,
  toggle,
  valueFlag,
} from '../../verb/index.ts'
import { checkCidr, checkRange, subnetOf } from '../setup/index.ts'

/** Where the programs come from. */
export const downloadFlags = {
  from: text('directory', 'directory with the programs, and image archives in images/', {
    complete: 'file',
  }),
  mirror: valueFlag(
    'url',
    'get programs and charts from URL/HOST/PATH instead of their hosts',
    checkMirror,
  ),
  checksums: text('file', 'output of sha256sum for programs that you built yourself', {
    complete: 'file',
  }),
}

/** The choices of `platform install`, which are also the keys of its answers file. */
export const platformFlags = {
  domain: valueFlag('name', "base domain of the tenants' apps", checkDomain),
  addresses: valueFlag('first-last', "unused addresses in the nodes' subnet, for apps", checkRange),
  podNetwork: choice(
    ['kube-router', 'cilium'],
    'pod network; Cilium is untested (default: kube-router)',
  ),
  podSubnet: valueFlag('cidr', 'addresses of pods (default: 10.244.0.0/16)', checkSubnet),
  serviceSubnet: valueFlag('cidr', 'addresses of Services (default: 10.96.0.0/16)', checkSubnet),
  storageClass: choice(
    ['replicated', 'local'],
    'default StorageClass (default: replicated, or local on one node)',
  ),
  skipBundle: toggle('do not install Flux, load balancers and the PostgreSQL operator'),
  restore: text('file', 'start from this backup of Kubernetes', { complete: 'file' }),
  ...downloadFlags,
}

/** Values of `downloadFlags`. */
export type DownloadAnswers = Partial<Invocation<Arguments, typeof downloadFlags>['flags']>
/** Values of `platformFlags`. */
export type PlatformAnswers = Partial<Invocation<Arguments, typeof platformFlags>['flags']>

function checkSubnet(given: string): string {
  const length = Number(checkCidr(given).split('/')[1])
  if (length >= 12 && length <= 24) return subnetOf(given)
  throw usageError(`"${given}" must have a prefix length from /12 to /24`)
}

function checkDomain(given: string): string {
  const isLabel = (label: string): boolean => /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/i.test(label)
  if (given.length <= 253 && given.split('.').every(isLabel)) return given.toLowerCase()
  throw usageError(`"${given}" is not a domain name such as example.org`)
}

function checkMirror(given: string): string {
  if (/^https?:$/.test(URL.parse(given)?.protocol ?? '')) return given.replace(/\/+$/, '')
  throw usageError(`"${given}" is not an HTTP or HTTPS URL`)
}
