/** `keelson notification-target create`, `update` and `test`. */
import {
  GetNotificationTargetResponse,
  type NotificationTarget,
  NotificationTargetServiceService,
  NotificationTargetSpec,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { updateIfSameSpec } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, labels, mutationFlags, type Session } from '../../verb/index.ts'
import { readTarget, type Secrets, saveSigningKey, targetFlags } from './flags.ts'
import { notificationTargetKind } from './kind.ts'

const service = NotificationTargetServiceService
const EXISTING = { name: argument('name of the notification target', 'notification-target') }

async function printOutcome(
  session: Session,
  response: GetNotificationTargetResponse,
  outcome: string,
): Promise<void> {
  const subject = `notification-target/${response.notificationTarget?.meta?.name}`
  await session.print(outcomeView(subject, outcome, GetNotificationTargetResponse.toJSON(response)))
}

async function setSecretsAndPrint(session: Session, name: string, secrets: Secrets): Promise<void> {
  const client = await session.client()
  const request = { ...secrets, name, dryRun: false }
  const response = Object.values(secrets).some((secret) => secret !== undefined)
    ? await client.call(service.setNotificationTargetSecrets, request)
    : await client.call(service.getNotificationTarget, { name })

  const json = GetNotificationTargetResponse.toJSON(response)
  await session.print(rowView(notificationTargetKind, response.notificationTarget, json))
  session.terminal.stderr.write(`To check it, run: keelson notification-target test ${name}\n`)
}

/** `notification-target create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'send notifications by e-mail, or to a chat service, pager or webhook',
  description:
    'The target is notified when a problem of "cluster status" opens or ends, and of failovers ' +
    'and failed backups. Webhook requests are signed if you pass --save-key or --key-file.',
  args: { name: argument('name of the notification target') },
  flags: { ...targetFlags, label: labels('labels to set; may be repeated'), ...mutationFlags },
  examples: [
    'notification-target create ops --url smtp://mail.example.com --mail-from keelson@example.com --mail-to ops@example.com',
    'notification-target create pager --url https://hooks.example.com/keelson --save-key pager.key --no-warnings',
    'notification-target create chat --format slack --url-file slack.url',
    'notification-target create monitor --url-file ping.url --heartbeat 1m',
  ],
  async run({ args: { name }, flags, session }) {
    const { secrets, spec } = await readTarget(
      session.terminal.directory,
      NotificationTargetSpec.fromPartial({}),
      flags,
    )
    if (!spec.url) throw usageError('--url or --url-file is required')
    if (spec.username && !secrets.password) throw usageError('--username needs --password-file')

    const client = await session.client()
    const request = { name, spec, labels: { ...flags.label }, dryRun: true }
    const checked = await client.call(service.createNotificationTarget, request)
    if (flags.dryRun) return printOutcome(session, checked, 'would be created')

    await saveSigningKey(session.terminal.directory, flags, secrets)
    await client.call(service.createNotificationTarget, { ...request, dryRun: false })
    await setSecretsAndPrint(session, name, secrets)
  },
})

/** `notification-target update`. */
export const update = defineVerb({
  name: 'update',
  summary: "change a notification target's settings or secrets",
  description: 'Omitted settings are unchanged. Queued messages are retried at once.',
  args: EXISTING,
  flags: { ...targetFlags, ...mutationFlags },
  examples: [
    'notification-target update ops --mail-to ops@example.com --mail-to oncall@example.com',
    'notification-target update ops --username keelson --password-file smtp.password',
  ],
  async run({ args: { name }, flags, session }) {
    const { dryRun } = flags
    const client = await session.client()

    async function read(): Promise<NotificationTarget> {
      const { notificationTarget } = await client.call(service.getNotificationTarget, { name })
      return requireResponseField(notificationTarget, `notification target "${name}"`)
    }

    const before = await read()
    const { secrets, spec } = await readTarget(
      session.terminal.directory,
      requireResponseField(before.spec, 'spec'),
      flags,
    )

    await client.call(service.setNotificationTargetSecrets, { ...secrets, name, dryRun: true })

    const response = await updateIfSameSpec(before, read, (expectedResourceVersion) =>
      client.call(service.updateNotificationTarget, {
        name,
        spec,
        expectedResourceVersion,
        dryRun,
      }),
    )
    if (dryRun) return printOutcome(session, response, 'would be changed')

    await saveSigningKey(session.terminal.directory, flags, secrets)
    await setSecretsAndPrint(session, name, secrets)
  },
})

/** `notification-target test`. */
export const test = defineVerb({
  name: 'test',
  summary: 'send a test message',
  args: EXISTING,
  flags: {},
  examples: ['notification-target test ops'],
  async run({ args: { name }, session }) {
    const response = await (await session.client()).call(service.testNotificationTarget, { name })
    await printOutcome(session, response, 'accepted the test message')
  },
})
