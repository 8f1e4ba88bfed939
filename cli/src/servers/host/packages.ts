/** Installs Debian packages on a server, in a way that survives an interrupted CLI. */
import { refusePrecondition } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'

/** Units that Debian starts on installation, but whose programs Keelson runs itself. */
const MASKED_UNITS: Readonly<Record<string, readonly string[]>> = {
  bird2: ['bird'],
  'etcd-server': ['etcd'],
  haproxy: ['haproxy'],
  'ovn-central': ['ovn-central', 'ovn-northd', 'ovn-ovsdb-server-nb', 'ovn-ovsdb-server-sb'],
  'ovn-host': ['ovn-host', 'ovn-controller'],
}

const LOG_FILE = '/var/log/keelson-packages.log'

/** Receives apt's output. */
export type LineListener = (line: string) => void

/** Installs the packages that are missing, and upgrades none of the others. */
export async function ensurePackages(
  host: RemoteHost,
  packages: readonly string[],
  onLine?: LineListener,
): Promise<void> {
  const states = await host.run(
    `dpkg-query -W -f '\${Package} \${db:Status-Status}\\n' ${packages.join(' ')} || true`,
  )

  const missing = packages.filter((name) => !states.split('\n').includes(`${name} installed`))
  if (missing.length === 0) return

  const units = missing.flatMap((name) => MASKED_UNITS[name] ?? [])
  if (units.length > 0) await host.run(`systemctl mask -q ${units.join(' ')}`)

  await aptInstall(host, missing, onLine)
}

/** Installs the packages that Node.js needs. */
export async function ensureNodeLibraries(host: RemoteHost): Promise<void> {
  const missing = await findMissingNodeLibraries(host)
  if (missing.length > 0) await aptInstall(host, missing)
}

/** Raises FAILED_PRECONDITION if `ensureNodeLibraries` would install a package. */
export async function requireNodeLibraries(host: RemoteHost): Promise<void> {
  const missing = (await findMissingNodeLibraries(host)).join(' ')
  if (missing === '') return

  refusePrecondition(
    `the check needs the package ${missing}, and a dry run installs nothing`,
    `install it with: apt-get install ${missing}`,
  )
}

/** A minimal Debian lacks libatomic. Without APT, the test run of the program names the library. */
async function findMissingNodeLibraries(host: RemoteHost): Promise<readonly string[]> {
  const state = await host.run(
    `/sbin/ldconfig -p | grep -F libatomic.so.1 >/dev/null || ! command -v apt-get >/dev/null ||
      echo missing`,
  )

  return state.trim() === 'missing' ? ['libatomic1'] : []
}

/**
 * Installs or upgrades packages, given by name or path. If the connection ends, apt continues, and
 * the next call waits for it. An installation that a power cut interrupted is completed first.
 */
export async function aptInstall(
  host: RemoteHost,
  packages: readonly string[],
  onLine: LineListener = () => undefined,
): Promise<void> {
  const install = `
    dpkg --configure --pending --force-confold || true
    apt-get update -q
    apt-get install -y -q --fix-broken --no-remove --no-install-recommends \
      -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confold ${packages.join(' ')}`

  await host.run(
    `export DEBIAN_FRONTEND=noninteractive LC_ALL=C
    flock -o /run/keelson-packages.lock bash -o pipefail -c '{ ${install}; } 2>&1 | tee -p ${LOG_FILE}' ||
      { tail -n 12 ${LOG_FILE}; echo 'apt failed; its output is in ${LOG_FILE}'; exit 1; } >&2`,
    { onLine },
  )
}
