/** Makes a source of DRBD 9 available to APT, for both the preflight check and the installation. */
import { createReadStream } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { DRBD_BUILD_TOOLS } from '../host/index.ts'
import type { DrbdSource } from './record.ts'

/** A package server with LINBIT's layout. */
export interface DrbdRepository {
  readonly url: string
  /** The fingerprint of the only signing key that APT accepts for it. */
  readonly key: string
}

/** LINBIT's public repository. */
export const LINBIT: DrbdRepository = {
  url: 'https://packages.linbit.com',
  key: '4E5385546726D13CB649872CFC05A31DB826FE48',
}

/** Where the module comes from, and how it is built. */
export interface DrbdChoice {
  readonly source: DrbdSource
  /** The repository to add, for the source `linbit`. */
  readonly repository?: DrbdRepository | undefined
  /** The local files of the source `package`. */
  readonly files: readonly string[]
  /** Whether a build may download a patch from LINBIT's "spatch as a service". */
  readonly allowsSpaas: boolean
}

/** The facts that select a server's packages. */
export interface DrbdTarget {
  readonly kernel: string
  readonly release: string
}

/** Arguments for `apt-get install`. */
export interface DrbdPackages {
  /** Names, or paths of uploaded files. */
  readonly drbd: readonly string[]
  readonly usesDkms: boolean
  /** The compiler and headers, if DKMS builds the module. */
  readonly build: readonly string[]
}

/** LINBIT's public suites are named after the Proxmox VE release on each Debian release. */
const SUITES: Readonly<Record<string, string>> = {
  'debian 12': 'proxmox-8',
  'debian 13': 'proxmox-9',
}

/** The directory of uploaded packages. */
export const UPLOADS = '/var/cache/keelson-drbd'

/** Adds the repository or uploads the files, below `root`. Installs nothing. */
export async function stageDrbdSource(
  host: RemoteHost,
  { kernel, release }: DrbdTarget,
  { files, repository }: DrbdChoice,
  root = '',
  aptOptions = '',
): Promise<DrbdPackages> {
  if (repository) await addRepository(host, repository, release, root, aptOptions)

  const isUpload = files.length > 0
  const drbd = isUpload ? await upload(host, files, root + UPLOADS) : ['drbd-dkms', 'drbd-utils']
  const usesDkms = !isUpload || (await dependOnDkms(host, drbd))
  const build = usesDkms ? [...DRBD_BUILD_TOOLS, ...(await headersOf(host, kernel))] : []

  return { drbd, usesDkms, build }
}

async function addRepository(
  host: RemoteHost,
  { key, url }: DrbdRepository,
  release: string,
  root: string,
  aptOptions: string,
): Promise<void> {
  const apt = `${root}/etc/apt`
  const keyring = `${apt}/keyrings/keelson-linbit.asc`
  const entry = `deb [signed-by=${keyring},${key}] ${url}/public ${SUITES[release]} drbd-9`

  try {
    await host.run(`set -e; umask 022
      mkdir -p ${apt}/keyrings ${apt}/sources.list.d
      rm -f ${keyring}.new
      /usr/lib/apt/apt-helper ${aptOptions} download-file ${url}/package-signing-pubkey.asc ${keyring}.new
      mv ${keyring}.new ${keyring}
      echo '${entry}' >${apt}/sources.list.d/keelson-linbit.list`)
  } catch (error) {
    const { code, details } = KeelsonError.from(error)
    throw new KeelsonError(code, `cannot download the signing key from ${url}`, {
      details: [
        ...details.filter((line) => !line.startsWith('W: ')),
        'give APT access to it, or pass --drbd apt or --drbd-package',
      ],
    })
  }
}

async function upload(
  host: RemoteHost,
  files: readonly string[],
  directory: string,
): Promise<string[]> {
  const paths = files.map((_, index) => `${directory}/${index}.deb`)
  await host.run(`rm -rf ${directory} && mkdir -p ${directory}`)

  for (const [index, file] of files.entries()) {
    await host.run(`cat >${paths[index]}`, { input: createReadStream(file) })
  }

  return paths
}

async function dependOnDkms(host: RemoteHost, paths: readonly string[]): Promise<boolean> {
  const depends = await host.run(
    `for file in ${paths.join(' ')}; do dpkg-deb -f $file Depends; done`,
  )

  return /\bdkms\b/.test(depends)
}

async function headersOf(host: RemoteHost, kernel: string): Promise<string[]> {
  // The headers of a custom kernel need not come from a package of this name.
  const found = await host.run(`[ ! -e /lib/modules/${kernel}/build/Makefile ] || echo installed`)
  const running = found.includes('installed') ? [] : [kernel]

  // The metapackage makes DKMS build the module for future kernels too.
  const flavors = /(?:cloud-|rt-)?(?:amd64|arm64)$/.exec(kernel) ?? []

  return [...running, ...flavors].map((name) => `linux-headers-${name}`)
}
