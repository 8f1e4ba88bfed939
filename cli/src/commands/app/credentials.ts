/** `keelson app credentials show`: the endpoints and passwords for connecting to an app. */
import { AppPhase, AppServiceService } from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { describe } from '../../output/index.ts'
import { defineVerb, type Verb } from '../../verb/index.ts'
import { messageOf } from './kind.ts'
import { appArgument, parseAppReference } from './reference.ts'

/** `app credentials show`. */
export const credentials: Verb = defineVerb({
  name: 'show',
  summary: "show an app's endpoints, users and passwords",
  description: 'Needs the admin role. Each access is recorded as an event.',
  args: { app: appArgument },
  examples: [
    'app credentials show tenant-shop/Postgres/db',
    'app credentials show tenant-shop/Postgres/db -o json',
  ],
  async run({ args, session }) {
    const reference = parseAppReference(args.app)
    const client = await session.client()
    const { app } = await client.call(AppServiceService.getApp, { ...reference, withSpec: false })
    const { endpoints, phase, secrets: names } = app!.status!
    if (phase !== AppPhase.APP_PHASE_READY) {
      session.progress.warn(`the app is not ready: ${messageOf(app!) || 'it is starting'}`)
    }

    const secrets: Record<string, Record<string, string>> = {}
    for (const secret of names) {
      const found = await ifFound(
        client.call(AppServiceService.getAppSecret, { ...reference, secret }),
      )
      if (found) {
        secrets[secret] = Object.fromEntries(found.entries.map(({ key, value }) => [key, value]))
      } else {
        session.progress.warn(`the Secret ${secret} has not been created yet`)
      }
    }

    await session.print({
      json: { endpoints, secrets },
      names: [`app/${args.app}`],
      human({ paint }) {
        const to = describe(paint)
        to.fields([['Endpoints', endpoints.join(', ') || 'none yet']])

        for (const [name, entries] of Object.entries(secrets)) {
          to.fields([['Secret', name], ...Object.entries(entries)])
        }

        return to.text()
      },
    })
  },
})
