/** `keelson context list` and `show`. Neither prints a token. */
import { existsSync } from 'node:fs'
import {
  type Context,
  type ContextFile,
  contextPaths,
  readContextFile,
  selectContext,
} from '../../context/index.ts'
import { yesNo } from '../../output/index.ts'
import { detailView, type Kind, listView } from '../../resource/index.ts'
import { defineVerb, optionalArgument, type Session } from '../../verb/index.ts'

interface Summary {
  readonly name: string
  readonly current: boolean
  readonly servers: readonly string[]
  readonly credentials: string
  readonly file: string
}

const contextKind: Kind<Summary> = {
  singular: 'context',
  plural: 'contexts',
  id: ({ name }) => name,
  columns: () => [
    { title: 'NAME', cell: ({ name }) => name },
    { title: 'CURRENT', cell: ({ current }) => yesNo(current) },
    { title: 'SERVERS', cell: ({ servers }) => servers.join(',') },
    { title: 'CREDENTIALS', cell: ({ credentials }) => credentials },
  ],
  describe({ credentials, current, file, name, servers }, to) {
    to.fields([
      ['Name', name],
      ['Current', yesNo(current)],
      ['Servers', servers.join(', ')],
      ['Credentials', credentials],
      ['File', file],
    ])
  },
}

/** `context list`. */
export const list = defineVerb({
  name: 'list',
  aliases: ['get', 'ls'],
  summary: 'list the contexts in the context file',
  examples: ['context list'],
  async run({ session }) {
    const file = await loadContexts(session)
    const contexts = file.contexts.map((one) => summaryOf(file, one))

    await session.print(listView(contextKind, contexts, { contexts }))
    if (contexts.length === 0) session.progress.note(`no contexts in ${file.path}`)

    warnOfOverrides(session)
  },
})

/** `context show`. */
export const show = defineVerb({
  name: 'show',
  aliases: ['describe'],
  summary: 'show a context',
  args: { name: optionalArgument('name of the context (default: the current one)') },
  examples: ['context show', 'context show -o name'],
  async run({ args: { name }, session }) {
    const file = await loadContexts(session)
    const context = summaryOf(file, selectContext(file, name ?? session.context))

    await session.print(detailView(contextKind, context, { context }))
    warnOfOverrides(session)
  },
})

/** The context file, or an empty one where it would be created. */
export async function loadContexts({ terminal }: Session): Promise<ContextFile> {
  const paths = contextPaths(terminal)
  const file = paths.some((path) => existsSync(path)) ? await readContextFile(terminal) : undefined

  return file ?? { path: paths.at(-1)!, currentContext: '', contexts: [], exposed: false }
}

/** Warns if commands would not use the cluster or the credentials of the current context. */
export function warnOfOverrides({ progress, terminal }: Session): void {
  for (const variable of ['KEELSON_SERVER', 'KEELSON_CA', 'KEELSON_TOKEN']) {
    if (terminal.env[variable]) progress.warn(`${variable} is set, and overrides the context`)
  }
}

function summaryOf(file: ContextFile, { name, servers, session, token }: Context): Summary {
  const credentials = (session && 'login') || (token && 'token') || 'none'
  return { name, current: name === file.currentContext, servers, credentials, file: file.path }
}
