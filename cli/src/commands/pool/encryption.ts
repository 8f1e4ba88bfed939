/**
 * Implements `keelson pool recovery-key show` and `pool unlock`, and handles the encryption flags
 * of `pool create`.
 */
import {
  type PoolEncryption,
  RevealRecoveryKeyResponse,
  type StoragePool,
  StoragePoolPhase,
  StoragePoolServiceService,
  type TangServer,
  UnlockStoragePoolResponse,
} from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { readTextIn } from '../../files/index.ts'
import { parseNodeScopedName } from '../../noun/index.ts'
import { describe, type View } from '../../output/index.ts'
import { outcomeView, requireResponseField, rowView, subjectOf } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  required,
  type Session,
  text,
  waitFlags,
} from '../../verb/index.ts'
import { poolKind } from './kind.ts'
import { waitForPool } from './wait.ts'

const { revealRecoveryKey, unlockStoragePool } = StoragePoolServiceService
const args = { name: argument('name of the pool, or node/name', 'pool') }
const node = text('name', 'node of the pool, if the name exists on several nodes', {
  complete: 'node',
})

/** The settings for `--encrypted` and `--tang`. */
export function encryptionOf(
  isEncrypted: boolean,
  servers: readonly string[],
): PoolEncryption | undefined {
  if (isEncrypted) return { tpm: servers.length === 0, tang: servers.map(parseTangServer) }
  if (servers.length > 0) throw usageError('--tang requires --encrypted')
  return undefined
}

function parseTangServer(value: string): TangServer {
  const [, url, thumbprint] = /^(.+)=(.+)$/.exec(value) ?? []
  if (url && thumbprint) return { url, thumbprint }
  throw usageError(
    '--tang must have the form URL=THUMBPRINT',
    'tang-show-keys on the Tang server prints the thumbprint',
  )
}

/** The flags that create a pool with these settings. */
export function encryptionFlags(encryption: PoolEncryption | undefined): string[] {
  if (!encryption) return []

  const servers = encryption.tang.map(({ thumbprint, url }) => `--tang ${url}=${thumbprint}`)
  return ['--encrypted', ...servers]
}

/** Prints a new pool, with its recovery key if that has not been shown yet. */
export async function printCreated(
  session: Session,
  pool: StoragePool,
  json: unknown,
): Promise<void> {
  const { meta, spec, status } = pool
  const row = rowView(poolKind, pool, json)
  if (!spec?.encryption || status?.recoveryKeyShownAt) return session.print(row)

  const later = `to get the recovery key: keelson pool recovery-key show ${poolKind.id(pool)}`
  if (status?.phase !== StoragePoolPhase.STORAGE_POOL_PHASE_READY || !showsKey(session)) {
    session.progress.warn(later)
    return session.print(row)
  }

  const client = await session.client()
  const request = { name: meta?.name ?? '', node: spec.node, dryRun: false }
  const response = await client.call(revealRecoveryKey, request).catch((error: unknown) => {
    const problem = `the pool was created, but its key was not retrieved: ${errorChain(error)}`
    throw new KeelsonError(KeelsonError.from(error).code, problem, { details: [later] })
  })

  await session.print(keyView(response, json as object))
}

/** `-o name` would use up the key without printing it. */
function showsKey({ format }: Session): boolean {
  return format !== 'name'
}

function keyView(response: RevealRecoveryKeyResponse, more: object = {}): View {
  const json = { ...more, ...(RevealRecoveryKeyResponse.toJSON(response) as object) }
  const row = rowView(poolKind, response.storagePool, json)
  return {
    ...row,
    human(style) {
      const description = describe(style.paint)
      description.fields([['Recovery key', response.recoveryKey, 'strong']])
      description.line('Save the key outside the cluster now: it is not shown again.', 'warning')
      return `${row.human(style)}\n${description.text()}`
    },
  }
}

/** `pool recovery-key show`. */
export const recoveryKey = defineVerb({
  name: 'show',
  summary: "show an encrypted pool's recovery key, once",
  description:
    'Use it for a pool that was created with apply or --no-wait; otherwise pool create has ' +
    'already shown the key. The node unseals the key, and the coordinator does not store it.',
  args,
  flags: { node, ...mutationFlags },
  examples: ['pool recovery-key show n1/vault', 'pool recovery-key show vault --node n1 -o json'],
  async run({ args: { name }, flags, session }) {
    const { dryRun } = flags
    if (!showsKey(session)) throw usageError('-o name would not show the key')

    const client = await session.client()
    const request = { ...parseNodeScopedName(name, flags.node), dryRun }
    const response = await client.call(revealRecoveryKey, request)
    if (!dryRun) return session.print(keyView(response))

    const subject = subjectOf(
      poolKind,
      requireResponseField(response.storagePool, `pool "${name}"`),
    )

    const json = RevealRecoveryKeyResponse.toJSON(response)
    await session.print(outcomeView(subject, 'would show its recovery key', json))
  },
})

/** `pool unlock`. */
export const unlock = defineVerb({
  name: 'unlock',
  summary: 'unlock an encrypted pool with its recovery key',
  description:
    "Use it when the node's TPM or Tang servers cannot unlock the pool. The key is not stored, " +
    'so the pool stays unlocked only until the node reboots.',
  args,
  flags: {
    keyFile: required(text('file', 'file with the recovery key', { complete: 'file' })),
    node,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['pool unlock n1/vault --key-file vault.key'],
  async run({ args: { name }, flags, session }) {
    const { dryRun } = flags
    const key = await readTextIn(session.terminal.directory, flags.keyFile)
    const client = await session.client()
    const request = { ...parseNodeScopedName(name, flags.node), recoveryKey: key, dryRun }
    const response = await client.call(unlockStoragePool, request)
    const found = requireResponseField(response.storagePool, `pool "${name}"`)
    const pool = flags.wait && !dryRun ? await waitForPool(session, found, 'ready') : found
    const json = UnlockStoragePoolResponse.toJSON({ storagePool: pool })
    const outcome = dryRun ? 'is locked; the key would be tried' : 'is unlocked'
    await session.print(outcomeView(subjectOf(poolKind, pool), outcome, json))
  },
})
