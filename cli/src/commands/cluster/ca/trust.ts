/**
 * `keelson cluster ca export` and `trust`: print the cluster's current CA certificates, or save
 * them in the CLI context.
 */
import { realpath, rename } from 'node:fs/promises'
import { ClusterServiceService, GetCaBundleResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import { readText } from '../../../files/index.ts'
import { outcomeView } from '../../../resource/index.ts'
import { defineVerb, mutationFlags, type Session } from '../../../verb/index.ts'

/** `cluster ca export`. */
export const bundle = defineVerb({
  name: 'export',
  summary: 'print the CA certificates that clients should trust, in PEM format',
  examples: ['cluster ca export'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ClusterServiceService.getCaBundle, {})
    await session.print({
      json: GetCaBundleResponse.toJSON(response),
      names: ['cluster/ca'],
      human: () => response.bundlePem,
    })
  },
})

/** `context update`. */
export const trust = defineVerb({
  name: 'update',
  summary: 'save the current CA certificates in your CLI context',
  description: 'Run it during a rotation to add the new CA, and afterward to remove the old one.',
  flags: mutationFlags,
  examples: ['context update'],
  async run({ flags: { dryRun }, session }) {
    const source = await trustBundle(session, dryRun)
    const outcome = `${dryRun ? 'would be updated' : 'updated'} in ${source.path}`
    await session.print(outcomeView(`context/${source.context}`, outcome, source))
  },
})

/** Saves the bundle in the context in use. Raises FAILED_PRECONDITION if that is not possible. */
export async function trustBundle(
  session: Session,
  dryRun = false,
): Promise<{ readonly path: string; readonly context: string }> {
  const target = await session.target()
  const source = target.authoritySource
  if (!source) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'the CA comes from --ca or KEELSON_CA; replace that file with the output of keelson cluster ca export',
    )
  }

  const client = await session.client()
  const { bundlePem } = await client.call(ClusterServiceService.getCaBundle, {})
  if (dryRun) return source

  await saveAuthority(source.path, source.context, bundlePem).catch((cause) => {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot update ${source.path}`, { cause })
  })

  // A request with the new bundle shows the leader that this client has followed.
  await (await session.reconnect()).call(ClusterServiceService.getCaBundle, {})
  return source
}

/** Keeps the file's comments. A coordinator on the same host may be updating it too. */
async function saveAuthority(link: string, context: string, bundlePem: string): Promise<void> {
  const { parseDocument } = await import('yaml')
  const path = await realpath(link)
  const file = parseDocument(await readText(path))
  const contexts: readonly { name?: string }[] = file.toJS().contexts
  const index = contexts.findIndex(({ name = '' }) => name === context)
  file.setIn(['contexts', index, 'authority'], bundlePem)

  const draft = `${path}.${process.pid}`
  await writeFileDurably(draft, String(file), { mode: 0o600 })
  await rename(draft, path)
}
