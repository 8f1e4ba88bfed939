/** Finds or builds the agent executable, and uploads it. */
import { createReadStream } from 'node:fs'
import { PassThrough, pipeline } from 'node:stream'
import { createGzip } from 'node:zlib'
import type { RemoteHost } from '@keelson/shared/exec'
import { type Session, text } from '../../verb/index.ts'
import {
  type Artifact,
  ensureNodeLibraries,
  findArtifact,
  readSystemdFile,
  runOn,
  writeFiles,
} from '../host/index.ts'
import {
  AGENT_DIRECTORY,
  readRollbackDropIn,
  SLICE_DROP_IN,
  UNIT_DROP_IN_DIRECTORY,
} from './agent-files.ts'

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

const PACK = new URL('../../../../deploy/pack-agent', import.meta.url)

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
  await ensureNodeLibraries(host)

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
    sync keelson-agent.new`,
    { input: counted },
  )

  await writeFiles(host, [
    {
      path: SLICE_DROP_IN,
      content: await readSystemdFile('keelson-system-slice.conf'),
      mode: '644',
    },
    {
      path: `${UNIT_DROP_IN_DIRECTORY}/former.conf`,
      content: await readRollbackDropIn(),
      mode: '644',
    },
  ])

  await runOn(
    host,
    `cd ${AGENT_DIRECTORY}
    systemctl daemon-reload
    [ ! -e keelson-agent ] || ln -f keelson-agent keelson-agent.former
    mv keelson-agent.new keelson-agent`,
  )
  session.progress.clear()
}
