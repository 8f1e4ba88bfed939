/** `keelson context use`, `create` and `delete`. They keep the rest of the file as it is. */
import { X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { KeelsonError } from '@keelson/shared/errors'
import type { Document } from 'yaml'
import {
  type ContextFile,
  givenServers,
  givenToken,
  selectContext,
  writePrivately,
} from '../../context/index.ts'
import { usageError } from '../../errors/index.ts'
import { readText, readTextIn } from '../../files/index.ts'
import { deletionView, outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type Session, toggle } from '../../verb/index.ts'
import { loadContexts, warnOfOverrides } from './read.ts'

const NAME = { name: argument('name of the context') }

/** `context use`. */
export const use = defineVerb({
  name: 'use',
  aliases: ['switch'],
  summary: 'make a context the current one',
  args: NAME,
  flags: mutationFlags,
  examples: ['context use default'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    const file = await loadContexts(session)
    selectContext(file, name)

    if (!dryRun) await editFile(file, (document) => document.set('currentContext', name))

    const outcome = dryRun ? 'would be current' : 'is now current'
    await session.print(outcomeView(`context/${name}`, outcome, { name }))
    warnOfOverrides(session)
  },
})

/** `context create`. */
export const create = defineVerb({
  name: 'create',
  summary: "save a cluster's addresses, CA certificate and token as a context",
  description:
    'The values come from --server, --ca and --token-file, or from their environment ' +
    'variables. Only the first context becomes current by itself.',
  args: NAME,
  flags: mutationFlags,
  examples: ['context create lab --server 10.0.0.1:7443 --ca ca.pem --token-file token'],
  async run({ args: { name }, flags: { dryRun }, session }) {
    if (!/^[^\s\p{C}]+$/u.test(name)) throw usageError('the name of a context must be one word')

    const file = await loadContexts(session)
    if (file.contexts.some((one) => one.name === name)) {
      throw new KeelsonError('ALREADY_EXISTS', `${file.path} already has a context "${name}"`, {
        details: ['choose another name, or delete that context first'],
      })
    }

    const entry = await newEntry(session, name)
    if (!dryRun) {
      await editFile(file, (document) => {
        document.addIn(['contexts'], document.createNode(entry))
        if (file.contexts.length === 0) document.set('currentContext', name)
      })
    }

    const outcome = dryRun ? 'would be created' : 'created'
    await session.print(outcomeView(`context/${name}`, outcome, { name }))
  },
})

/** `context delete`. */
export const remove = defineVerb({
  name: 'delete',
  aliases: ['rm'],
  summary: 'delete a context and its saved token; the cluster is not changed',
  args: NAME,
  flags: { yes: toggle('skip the confirmation prompt'), ...mutationFlags },
  examples: ['context delete default --dry-run'],
  async run({ args: { name }, flags: { dryRun, yes }, session }) {
    if (!dryRun && !yes) await confirmDeletion(session, name)

    // Read after the prompt, during which another command can change the file.
    const file = await loadContexts(session)
    const index = file.contexts.indexOf(selectContext(file, name))
    const isCurrent = name === file.currentContext

    // Otherwise the next command would go to a cluster that the user has not chosen.
    if (isCurrent && file.contexts.length > 1) {
      throw new KeelsonError('FAILED_PRECONDITION', `context "${name}" is the current one`, {
        details: ['switch to another first: keelson context use NAME'],
      })
    }

    if (!dryRun) {
      await editFile(file, (document) => {
        document.deleteIn(['contexts', index])
        if (isCurrent) document.delete('currentContext')
      })
    }

    await session.print(deletionView(`context/${name}`, { name }, { dryRun, gone: true }))
  },
})

/** Takes nothing from the current context, whose token must not be sent to another cluster. */
async function newEntry({ contextFlags, terminal }: Session, name: string): Promise<object> {
  const servers = givenServers(contextFlags, terminal)
  const caPath = contextFlags.ca ?? terminal.env.KEELSON_CA
  if (!servers || !caPath) throw usageError('specify --server and --ca')

  const authority = await readTextIn(terminal.directory, caPath)
  try {
    new X509Certificate(authority)
  } catch {
    throw usageError(`${caPath} is not a PEM certificate`, 'keelson cluster ca export prints one')
  }

  const token = await givenToken(contextFlags, terminal)
  return { name, servers, authority, ...(token && { token: token.trim() }) }
}

async function confirmDeletion({ terminal }: Session, name: string): Promise<void> {
  if (!terminal.ask) throw usageError('cannot ask for confirmation without a terminal; pass --yes')

  const answer = await terminal.ask(
    `Delete context "${name}"? It may hold the only copy of its token. [y/N] `,
  )
  if (!/^y(es)?$/i.test(answer.trim())) throw usageError('nothing was deleted')
}

async function editFile({ path }: ContextFile, edit: (document: Document) => void): Promise<void> {
  const yaml = await import('yaml')
  const document = existsSync(path)
    ? yaml.parseDocument(await readText(path))
    : new yaml.Document({ contexts: [] })

  edit(document)
  await writePrivately(path, document.toString())
}
