/**
 * AppService: authorizes requests and forwards them to the Kubernetes layer. The Kubernetes API
 * server decides which apps can be created.
 */
import { AppServiceService, type GetAppRequest } from '@keelson/shared/api'
import { appCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallContext, ServiceHandlers, UnaryMethod } from '@keelson/shared/grpc'
import type { App } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { type CommandOf, enforcePreconditions } from '../../kinds/index.ts'
import { requireReadAccess, requireWriteAccess } from '../authorization.ts'
import { paginateTable, parseListQuery } from '../listing/index.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'
import { createAppList } from './app-list.ts'
import { forwardToLayer } from './forward.ts'

/** A message can hold more, but Kubernetes cannot. */
const LARGEST_SPEC_CHARACTERS = 1_000_000

type Service = ServiceHandlers<typeof AppServiceService>
type Named = Pick<GetAppRequest, 'kind' | 'name' | 'namespace'>
const nameIn = ({ kind, name }: Named) => `${kind} ${name}`

/** AppService. */
export function appHandlers(current: CurrentTerm, clock: Clock): Service {
  const list = createAppList(clock)

  const passed =
    <Request, Response>(method: UnaryMethod<Request, Response>) =>
    async (request: Request, context: CallContext) => {
      requireReadAccess(context)
      return forwardToLayer(current(), method, request, context)
    }

  return {
    listAppKinds: passed(AppServiceService.listAppKinds),
    getAppKind: passed(AppServiceService.getAppKind),
    listBundleComponents: passed(AppServiceService.listBundleComponents),
    async listApps(request, context) {
      requireReadAccess(context)
      const apps = await list.read(current(), context)
      const listed = { message: 'App', codec: appCodec, seen: same, isDerived: () => false }
      const { items, ...page } = paginateTable(apps, request, parseListQuery<App>(listed, request))
      return { ...page, apps: items.map(appCodec.write) }
    },
    async createKubeconfig(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { dryRun, expectedUid: uid = '', tenant } = request
      const expected = { noun: 'tenant', id: tenant, uid, generation: 0 }
      enforcePreconditions(term.pipeline.state, { conditions: { expected } })

      const response = await forwardToLayer(
        term,
        AppServiceService.createKubeconfig,
        request,
        context,
      )
      if (dryRun) return response

      // The token is returned only after its issue has been recorded.
      await submit('RecordAppDeed', {
        subject: `tenant/${tenant}`,
        reason: 'KubeconfigIssued',
        message: `A kubeconfig was issued, valid until ${response.expiresAt?.toISOString()}`,
      })

      return response
    },
    ...toldHandlers(current, list.forget),
  }
}

const same = (app: App) => app

/** Calls that leave an event. */
function toldHandlers(
  current: CurrentTerm,
  forget: () => void,
): Pick<Service, 'applyApp' | 'deleteApp' | 'getApp' | 'getAppSecret'> {
  async function tell(
    context: CallContext,
    { kind, name, namespace }: Named,
    reason: CommandOf<'RecordAppDeed'>['reason'],
    message: string,
  ): Promise<void> {
    forget()
    const subject = `app/${namespace}/${kind}/${name}`
    await authorizeMutation(current, context).submit('RecordAppDeed', { subject, reason, message })
  }

  return {
    async getApp(request, context) {
      if (request.withSpec) requireWriteAccess(context)
      else requireReadAccess(context)

      const response = await forwardToLayer(current(), AppServiceService.getApp, request, context)
      if (request.withSpec) {
        await tell(context, request, 'AppSecretRead', `The spec of ${nameIn(request)} was shown`)
      }

      return response
    },

    async applyApp(request, context) {
      requireWriteAccess(context)
      const { dryRun, expectedGeneration, spec } = request
      if (spec.length > LARGEST_SPEC_CHARACTERS) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `spec has ${spec.length} characters, at most ${LARGEST_SPEC_CHARACTERS} are possible`,
        )
      }

      const response = await forwardToLayer(current(), AppServiceService.applyApp, request, context)
      const isNew = expectedGeneration === 0n
      const message = `${nameIn(request)} was ${isNew ? 'ordered' : 'changed'}`
      if (!dryRun) await tell(context, request, isNew ? 'AppOrdered' : 'AppChanged', message)
      return response
    },

    async deleteApp(request, context) {
      requireWriteAccess(context)
      const response = await forwardToLayer(
        current(),
        AppServiceService.deleteApp,
        request,
        context,
      )
      if (!request.dryRun) {
        await tell(context, request, 'AppDeleted', `${nameIn(request)} is deleted with its disks`)
      }

      return response
    },

    async getAppSecret(request, context) {
      requireWriteAccess(context)
      const response = await forwardToLayer(
        current(),
        AppServiceService.getAppSecret,
        request,
        context,
      )

      // A secret is returned only after the access has been recorded.
      const message = `Secret ${request.secret} of ${nameIn(request)} was shown`
      await tell(context, request, 'AppSecretRead', message)
      return response
    },
  }
}
