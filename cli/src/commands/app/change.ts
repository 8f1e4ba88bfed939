/** `keelson app create`, `update` and `delete`. */
import {
  type ApplyAppRequest,
  ApplyAppResponse,
  AppServiceService,
  DeleteAppResponse,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { defineVerb, mutationFlags, type Session, type Verb, waitFlags } from '../../verb/index.ts'
import { qualifiedAppName } from './kind.ts'
import { appArgument, parseAppReference } from './reference.ts'
import { buildSpec, specFlags } from './spec.ts'
import { waitForApp } from './wait.ts'

/** `app create`. */
export const create: Verb = defineVerb({
  name: 'create',
  summary: 'create a managed app and wait until it is ready',
  description:
    'Omitted fields get their defaults, and omitted passwords are generated. --timeout defaults to 10 minutes.',
  args: { app: appArgument },
  flags: { ...specFlags, ...mutationFlags, ...waitFlags },
  examples: [
    'app create tenant-shop/Postgres/db --set size=20Gi --set users.ann={}',
    'app create tenant-shop/Postgres/db -f postgres.yaml --dry-run',
  ],
  async run({ args, flags, session }) {
    const reference = parseAppReference(args.app)
    const spec = await buildSpec(session, reference.kind, '{}', flags)
    const request = { ...reference, spec, expectedGeneration: 0n, dryRun: flags.dryRun }

    await applyApp(session, request, flags.wait)
    if (!flags.dryRun) session.progress.note(`to connect: keelson app credentials show ${args.app}`)
  },
})

/** `app update`. */
export const update: Verb = defineVerb({
  name: 'update',
  summary: 'change fields of an app and wait until it is ready',
  description: 'Other fields keep their values. --timeout defaults to 10 minutes.',
  args: { app: appArgument },
  flags: { ...specFlags, ...mutationFlags, ...waitFlags },
  examples: ['app update tenant-shop/Postgres/db --set replicas=3 --set users.ann=null'],
  async run({ args, flags, session }) {
    const reference = parseAppReference(args.app)
    if (!flags.file && flags.set.length === 0) {
      throw usageError('nothing to change: pass --set or --file')
    }

    const client = await session.client()
    const { app } = await client.call(AppServiceService.getApp, { ...reference, withSpec: true })
    const spec = await buildSpec(session, reference.kind, app!.spec, flags)
    const request = {
      ...reference,
      spec,
      expectedGeneration: app!.meta!.generation,
      dryRun: flags.dryRun,
    }

    await applyApp(session, request, flags.wait)
  },
})

/** `app delete`. */
export const remove: Verb = defineVerb({
  name: 'delete',
  aliases: ['rm'],
  summary: 'delete an app and its volumes',
  description: 'External backups, and volumes whose StorageClass retains them, are kept.',
  args: { app: appArgument },
  flags: { ...mutationFlags, ...waitFlags },
  examples: ['app delete tenant-shop/Postgres/db --dry-run'],
  async run({ args, flags: { dryRun, wait }, session }) {
    const request = { ...parseAppReference(args.app), dryRun }
    const client = await session.client()
    const response = await client.call(AppServiceService.deleteApp, request)
    if (wait && !dryRun) await waitForApp(session, response.app!, 'gone')

    const progress = wait ? 'deleted' : 'is being deleted'
    const outcome = `${dryRun ? 'would be deleted' : progress} with its volumes`
    await session.print(outcomeView(`app/${args.app}`, outcome, DeleteAppResponse.toJSON(response)))
  },
})

async function applyApp(session: Session, request: ApplyAppRequest, wait: boolean): Promise<void> {
  const client = await session.client()
  const { app: applied, warnings } = await client.call(AppServiceService.applyApp, request)
  for (const warning of warnings) session.progress.warn(warning)

  const app = wait && !request.dryRun ? await waitForApp(session, applied!, 'ready') : applied!
  const change = request.expectedGeneration === 0n ? 'created' : 'updated'
  const outcome = request.dryRun ? `would be ${change}` : change
  const json = ApplyAppResponse.toJSON({ app, warnings })
  await session.print(outcomeView(`app/${qualifiedAppName(app)}`, outcome, json))
}
