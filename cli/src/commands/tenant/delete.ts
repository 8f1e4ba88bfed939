/** `keelson tenant delete --cascade`: delete a tenant with all it owns, after a dry run. */
import {
  DeleteTenantResponse,
  type TenantDeletionPlan,
  TenantServiceService,
} from '@keelson/shared/api'
import { plural } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { deletionView, requireResponseField } from '../../resource/index.ts'
import { type Session, toggle, type Verb, waitFlags } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'

type CascadeFlags = Readonly<Record<'deleteBackups' | 'dryRun' | 'force' | 'wait' | 'yes', boolean>>

/** Extends the generic `delete`. */
export function withCascade(plain: Verb): Verb {
  return {
    ...plain,
    description:
      'Without --cascade, the tenant must have no children and own nothing. With it, the command ' +
      'lists what it would delete and asks for confirmation. It deletes nothing if a resource ' +
      'has deletion protection or is used by another owner. Usage records are kept.',
    flags: {
      cascade: toggle('also delete its descendants and all they own, except backups'),
      deleteBackups: toggle('with --cascade: delete the backups too'),
      ...plain.flags,
      ...waitFlags,
      yes: toggle('with --cascade or --selector: skip the confirmation prompt'),
    },
    examples: [
      'tenant delete shop',
      'tenant delete shop --cascade --dry-run',
      'tenant delete shop --cascade --delete-backups --yes',
    ],
    async run({ args, flags, session }) {
      if (flags.deleteBackups && !flags.cascade) {
        throw usageError('--delete-backups needs --cascade')
      }

      if (!flags.cascade) return plain.run({ args, flags, session })

      const [name, ...others] = args.name as readonly string[]
      if (name === undefined || others.length > 0 || flags.selector !== undefined) {
        throw usageError('--cascade takes exactly one tenant name')
      }

      await deleteTree(session, name, flags as CascadeFlags)
    },
  }
}

async function deleteTree(
  session: Session,
  name: string,
  { deleteBackups, dryRun, force, wait, yes }: CascadeFlags,
): Promise<void> {
  const client = await session.client()
  const { deleteTenant } = TenantServiceService
  const request = { name, cascade: true, deleteBackups, force }
  const preview = await client.call(deleteTenant, { ...request, dryRun: true })
  const plan = requireResponseField(preview.deletionPlan, 'deletion plan')
  if (dryRun) {
    return session.print({
      json: DeleteTenantResponse.toJSON(preview),
      names: plan.resources,
      human: () => describePlan(plan),
    })
  }

  if (!yes) await confirm(session, name, plan)

  const expectedUid = preview.tenant?.meta?.uid
  const response = await client.call(deleteTenant, { ...request, dryRun: false, expectedUid })
  if (wait) await waitForOperation(session, response.operation)

  const json = DeleteTenantResponse.toJSON(response)
  await session.print(deletionView(`tenant/${name}`, json, { dryRun, gone: wait }))
}

function describePlan({ keptBackupCount, resourceCount, resources }: TenantDeletionPlan): string {
  const lines = [
    `${plural(resourceCount, 'resource')} would be deleted:`,
    ...resources.map((subject) => `  ${subject}`),
  ]
  if (resourceCount > resources.length) lines.push(`  and ${resourceCount - resources.length} more`)

  if (keptBackupCount > 0) {
    lines.push(`${plural(keptBackupCount, 'backup')} would go to the administrator`)
  }

  return `${lines.join('\n')}\n`
}

async function confirm(
  { terminal }: Session,
  name: string,
  plan: TenantDeletionPlan,
): Promise<void> {
  if (!terminal.ask) throw usageError('cannot ask for confirmation without a terminal; pass --yes')

  const answer = await terminal.ask(`${describePlan(plan)}Type "${name}" to delete all of this: `)
  if (answer.trim() !== name) throw usageError('nothing was deleted')
}
