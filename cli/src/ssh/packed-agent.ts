/** Finds or builds the agent executable, uploads it over SSH and rolls it back. */
import { createReadStream } from 'node:fs'
import { dirname } from 'node:path'
import { PassThrough, pipeline } from 'node:stream'
import { createGzip } from 'node:zlib'
import type { RemoteHost } from '@keelson/shared/exec'
import { type Session, text } from '../verb/index.ts'
import {
  AGENT_DIRECTORY,
  readRollbackDropIn,
  readSystemdFile,
  SLICE_DROP_IN,
  UNIT_DROP_IN_DIRECTORY,
} from './agent-files.ts'
import { type Artifact, findArtifact } from './artifact.ts'

/** An executable as `make agent` makes it. */
export type PackedAgent = Artifact

/** The flag of every command that installs the agent on nodes. */
export const agentFlag = text(
  'file',
  'agent executable to install (default: built from this source tree)',
  {
    complete: 'file',
  },
)

const PACK = new URL('../../../deploy/pack-agent', import.meta.url)

/** The executable given, or one packed now. Raises INVALID_ARGUMENT when it cannot be read. */
export function findAgent(session: Session, given: string | undefined): Promise<PackedAgent> {
  return findArtifact(session, given, { program: 'agent', script: PACK })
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
    mkdir -p ${UNIT_DROP_IN_DIRECTORY} ${dirname(SLICE_DROP_IN)}
    cat >${SLICE_DROP_IN} <<'END'
${await readSystemdFile('keelson-system-slice.conf')}
END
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
