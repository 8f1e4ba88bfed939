/** Checks that a server can install DRBD 9, by simulating it with temporary APT state. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import {
  type DrbdChoice,
  type DrbdRepository,
  type DrbdTarget,
  stageDrbdSource,
} from './drbd-source.ts'

/** Runs apt-get, and returns its output only if it fails. */
type TryApt = (args: string) => Promise<string>

const SYSTEM_CAS = '/etc/ssl/certs/ca-certificates.crt'
const SIMULATE = 'install --simulate --no-remove --no-install-recommends'

/** Why the installation would fail, each with its remedy. Leaves the server unchanged. */
export async function checkDrbdSource(
  host: RemoteHost,
  target: DrbdTarget,
  choice: DrbdChoice,
): Promise<string[]> {
  const root = (await host.run('mktemp -d --tmpdir keelson-apt.XXXXXX')).trim()

  try {
    return await simulate(host, target, choice, root)
  } catch (error) {
    if (!isCode(error, 'UNKNOWN')) throw error

    const { details, message } = KeelsonError.from(error)
    return [[message, ...details].join('; ')]
  } finally {
    await host.run(`rm -rf ${root}`)
  }
}

async function simulate(
  host: RemoteHost,
  target: DrbdTarget,
  choice: DrbdChoice,
  root: string,
): Promise<string[]> {
  const tryApt = await createTemporaryApt(host, root)
  const trust = choice.repository ? await borrowCas(host, tryApt, choice.repository, root) : ''
  const { build, drbd, usesDkms } = await stageDrbdSource(host, target, choice, root, trust)

  // A broken APT source matters only if a package is missing because of it.
  const updateOutput = await tryApt(`${trust} update --error-on=any`)
  const installOutput = await tryApt(`${SIMULATE} ${[...build, ...drbd].join(' ')}`)
  if (installOutput !== '') return explain(installOutput, updateOutput, target.kernel)

  return usesDkms ? [] : await checkPrebuiltModule(host, drbd, target.kernel)
}

async function createTemporaryApt(host: RemoteHost, root: string): Promise<TryApt> {
  const sources = `${root}/etc/apt/sources.list.d`

  // APT downloads as an unprivileged user. The copies keep their modes, as they can hold passwords.
  await host.run(`set -e; umask 022
    chmod 755 ${root}
    mkdir -p ${root}/lists/partial ${root}/cache ${root}/etc/apt
    cp -pLr /etc/apt/sources.list.d ${sources} || mkdir -p ${sources}`)

  const options = [
    `Dir::Etc::SourceParts=${sources}`,
    `Dir::State::Lists=${root}/lists`,
    `Dir::Cache=${root}/cache`,
    'Dir::Log::Planner=/dev/null',
    'Acquire::Languages=none',
  ].map((option) => `-o ${option}`)

  return (args) =>
    host.run(`cd ${root}/cache
      output=$(LC_ALL=C apt-get -q ${options.join(' ')} ${args} 2>&1) || echo "$output"`)
}

/**
 * A minimal Debian has no CAs until the setup installs them, so the check unpacks that package.
 * Returns the APT option that trusts them for the repository; empty if the server has its own.
 */
async function borrowCas(
  host: RemoteHost,
  tryApt: TryApt,
  { url }: DrbdRepository,
  root: string,
): Promise<string> {
  const { hostname, protocol } = new URL(url)
  if (protocol !== 'https:' || (await host.run(`[ -s ${SYSTEM_CAS} ] || echo none`)) === '') {
    return ''
  }

  await tryApt('update')
  const output = await tryApt('download ca-certificates')
  if (output !== '') {
    throw new KeelsonError('UNKNOWN', `has no CA certificates to verify ${url} with`, {
      details: [errorsIn(output), 'install ca-certificates'],
    })
  }

  await host.run(`set -e; umask 022
    dpkg-deb -x ${root}/cache/ca-certificates_*.deb ${root}/cas
    awk 1 ${root}/cas/usr/share/ca-certificates/mozilla/*.crt >${root}/cas.crt`)

  return `-o Acquire::https::${hostname}::CaInfo=${root}/cas.crt`
}

function explain(installOutput: string, updateOutput: string, kernel: string): string[] {
  const missing = installOutput.match(/(?<=^E: (Unable to locate package |Package '))[^\s']+/gm)
  const problems = missing?.map((name) => explainMissing(name, kernel)) ?? [
    `APT cannot install DRBD 9: ${errorsIn(installOutput)}; supply the missing packages in an APT source or with --drbd-package`,
  ]

  if (updateOutput === '') return problems
  return [`apt-get update fails, so repair that first: ${errorsIn(updateOutput)}`, ...problems]
}

function explainMissing(name: string, kernel: string): string {
  if (name === `linux-headers-${kernel}`) {
    return `APT has no headers for the running Linux ${kernel}; Debian removes old headers, so run apt full-upgrade and reboot`
  }

  if (name === 'drbd-dkms') {
    return 'no APT source has drbd-dkms; add one that does, or choose another DRBD source'
  }

  return `no APT source has ${name}, which DRBD 9 needs; add Debian's main component`
}

function errorsIn(output: string): string {
  return output
    .split('\n')
    .filter((line) => /^[EW]: |(Depends|Conflicts|Breaks): /.test(line))
    .map((line) => line.replace(/^[EW]: /, '').trim())
    .join('; ')
}

async function checkPrebuiltModule(
  host: RemoteHost,
  paths: readonly string[],
  kernel: string,
): Promise<string[]> {
  const listing = await host.run(
    `set -e; for file in ${paths.join(' ')}; do dpkg-deb -c $file; done`,
  )

  const kernels: string[] = listing.match(/(?<=\/lib\/modules\/)[^/\n]+(?=.*\/drbd\.ko)/g) ?? []

  // A package without a module may depend on the one that has it.
  if (kernels.length === 0 || kernels.includes(kernel)) return []

  return [
    `runs Linux ${kernel}, but the DRBD module is built for ${kernels.join(', ')}; pass a package for this kernel, or drbd-dkms`,
  ]
}
