/** Finds or builds the agent executable, uploads it over SSH and rolls it back. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { resolve } from 'node:path'
import { PassThrough, pipeline } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { createGzip } from 'node:zlib'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner, type RemoteHost } from '@keelson/shared/exec'
import { type Session, text } from '../verb/index.ts'
import { AGENT_DIRECTORY, readRollbackDropIn, UNIT_DROP_IN_DIRECTORY } from './agent-files.ts'

/** An executable as `make agent` makes it. */
export interface PackedAgent {
  readonly file: string
  /** SHA-256, hexadecimal. */
  readonly digest: string
  readonly sizeBytes: number
}

/** The flag of every command that installs the agent on nodes. */
export const agentFlag = text(
  'file',
  'agent executable to install (default: built from this source tree)',
  {
    complete: 'file',
  },
)

const PACK = new URL('../../../deploy/pack-agent', import.meta.url)
const PACKING_TIMEOUT_MS = 600_000

/** The executable given, or one packed now. Raises INVALID_ARGUMENT when it cannot be read. */
export async function findAgent(session: Session, given: string | undefined): Promise<PackedAgent> {
  const file = given ? resolve(session.terminal.directory, given) : await packAgent(session)
  const hash = createHash('sha256')
  try {
    for await (const chunk of createReadStream(file)) hash.update(chunk)
    return { file, digest: hash.digest('hex'), sizeBytes: (await stat(file)).size }
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${file}`, { cause })
  }
}

/** Packs the agent of this version, unless that has been done, and says where it is. */
async function packAgent(session: Session): Promise<string> {
  session.progress.show('packing the agent')
  const { signal } = session.terminal
  const { stdout } = await createLocalRunner().run({
    file: fileURLToPath(PACK),
    args: [],
    timeoutMs: PACKING_TIMEOUT_MS,
    signal,
  })
  return stdout.trim()
}

/**
 * Verifies and test-runs the new executable, then installs it and keeps the previous one beside it.
 * A running agent is unaffected until it restarts. If the new agent keeps exiting, the node rolls
 * back on its own.
 */
export async function deliverAgent(
  session: Session,
  host: RemoteHost,
  agent: PackedAgent,
): Promise<void> {
  let sentBytes = 0
  const counted = new PassThrough()
  const source = createReadStream(agent.file).on('data', (chunk) => {
    sentBytes += chunk.length
    session.progress.show(`sending the agent: ${Math.floor((100 * sentBytes) / agent.sizeBytes)} %`)
  })
  // An error in one stream ends them all; the remote script then reports the truncated input.
  pipeline(source, createGzip({ level: 1 }), counted, () => undefined)
  await host.run(
    `set -e
    mkdir -p ${AGENT_DIRECTORY} && cd ${AGENT_DIRECTORY}
    gzip -dc >keelson-agent.new
    echo "${agent.digest}  keelson-agent.new" | sha256sum --check --status ||
      { echo 'the agent did not arrive whole' >&2; exit 1; }
    chmod 755 keelson-agent.new && ./keelson-agent.new --version >/dev/null
    sync keelson-agent.new
    mkdir -p ${UNIT_DROP_IN_DIRECTORY}
    cat >${UNIT_DROP_IN_DIRECTORY}/former.conf <<'END'
${await readRollbackDropIn()}
END
    systemctl daemon-reload
    [ ! -e keelson-agent ] || ln -f keelson-agent keelson-agent.former
    mv keelson-agent.new keelson-agent`,
    { input: counted },
  )
  session.progress.clear()
}

/** Restores the previous executable, unless the node already has; the new one is discarded. */
export async function restoreAgent(host: RemoteHost): Promise<void> {
  await host.run(`cd ${AGENT_DIRECTORY}
    [ ! -e keelson-agent.former ] || mv keelson-agent.former keelson-agent`)
}

/** Whether a node still has the agent that was delivered to it. */
export async function hasAgent(host: RemoteHost, { digest }: PackedAgent): Promise<boolean> {
  return (await host.run(`sha256sum ${AGENT_DIRECTORY}/keelson-agent`)).startsWith(digest)
}
