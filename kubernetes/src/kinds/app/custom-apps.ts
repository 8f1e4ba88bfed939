/**
 * Defines and reconciles ManagedApp objects, with which administrators add their own app
 * definitions to the catalogue.
 */
import { createHash } from 'node:crypto'
import { type App, loadApp } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import {
  type AppObject,
  type ConditionInput,
  fieldWarnings,
  type GroupKindModule as Kept,
  updateObjectStatus,
} from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { install } from '../installed/index.ts'
import { CRD_KIND, clusterScopedKind, MANAGED_BY_LABEL } from '../published/index.ts'

const KIND = clusterScopedKind('ManagedApp', 'managedapps')

/** The queue key of the one policy that warns of all these kinds' fields. No object has it. */
const WARNINGS = '/warnings'

type ManagedApp = AppObject & { readonly spec: { readonly file: string } }

/** The CustomResourceDefinition. */
export const MANAGED_APPS: KubeObject & { readonly spec: object } = {
  metadata: { name: 'managedapps.keelson.io', labels: MANAGED_BY_LABEL },
  spec: {
    group: 'keelson.io',
    scope: 'Cluster',
    names: {
      kind: KIND.kind,
      plural: KIND.plural,
      singular: 'managedapp',
      categories: ['keelson'],
    },
    versions: [
      {
        name: 'v1alpha1',
        served: true,
        storage: true,
        subresources: { status: {} },
        additionalPrinterColumns: [
          { name: 'Ready', type: 'string', jsonPath: '.status.conditions[0].status' },
          { name: 'Message', type: 'string', jsonPath: '.status.conditions[0].message' },
        ],
        schema: {
          openAPIV3Schema: {
            type: 'object',
            description: 'The definition of a managed app.',
            required: ['spec'],
            properties: {
              spec: {
                type: 'object',
                description: 'The app definition.',
                required: ['file'],
                properties: {
                  file: {
                    type: 'string',
                    maxLength: 500_000,
                    description:
                      'Definition file, in the format that "keelson app verify" accepts.',
                  },
                },
              },
              status: {
                type: 'object',
                description: 'Whether apps of this kind can be created.',
                'x-kubernetes-preserve-unknown-fields': true,
              },
            },
          },
        },
      },
    ],
  },
}

/** An app that can be ordered, and what ends that. */
interface Running {
  readonly definition: KubeObject
  readonly hash: string
  readonly plural: string
  readonly stop: () => void
}

/** What is known of apps besides. */
export interface CustomAppDeps {
  /** Plurals of kinds that are taken. */
  readonly builtIn: ReadonlySet<string>
  /** All that can be ordered, by their plurals. */
  readonly catalogue: Map<string, App>
  /** Who keeps an app. */
  keptBy(app: App): Kept
}

/** Creates the controller, which adds the apps to the catalogue. */
export function createCustomAppController(
  world: ControllerContext,
  version: string,
  { builtIn, catalogue, keptBy }: CustomAppDeps,
): Controller {
  const { api, objects, run } = world
  const there = objects<ManagedApp>(KIND)
  const running = new Map<string, Running>()
  let enqueue: (key: string) => void

  async function begin(name: string, file: string): Promise<ConditionInput> {
    const hash = createHash('sha256').update(file).digest('hex')
    const before = running.get(name)
    const app = loadApp(file, name)
    const taken = [...running].some(
      ([other, { plural }]) => other !== name && plural === app.plural,
    )
    if (builtIn.has(app.plural) || taken) {
      throw new KeelsonError(
        'ALREADY_EXISTS',
        `another app definition already uses the plural ${app.plural}`,
      )
    }

    if (before?.hash !== hash) {
      const kept = keptBy(app)
      const { definition } = kept
      await install(api, { kind: CRD_KIND, object: definition }, version)
      before?.stop()

      const stop = run(kept.controllers(world))
      running.set(name, { definition, hash, plural: app.plural, stop })
      enqueue(WARNINGS)
      if (before) catalogue.delete(before.plural)

      catalogue.set(app.plural, app)
    }

    const message = `${app.kind} apps can be created`
    return { type: 'Ready', status: 'True', reason: 'Installed', message }
  }

  async function installWarnings(): Promise<undefined> {
    const definitions = [...running.values()].map(({ definition }) => definition)
    if (definitions.length === 0) return

    for (const one of fieldWarnings('custom-apps', definitions)) await install(api, one, version)
  }

  return {
    name: KIND.plural,
    follow(look) {
      enqueue = look
      there.onChange(look)
    },
    async reconcile(name) {
      if (name === WARNINGS) return installWarnings()

      await there.listed
      const object = there.all().get(name)
      if (!object) {
        // Its kind stays, and with it all that was ordered.
        const gone = running.get(name)
        gone?.stop()
        if (gone) catalogue.delete(gone.plural)

        running.delete(name)
        return undefined
      }

      const fact = await begin(name, object.spec.file).catch((error): ConditionInput => {
        const { code, details, message } = KeelsonError.from(error)
        if (code !== 'INVALID_ARGUMENT' && code !== 'ALREADY_EXISTS') throw error

        const told = [message, ...details].join('; ')
        return { type: 'Ready', status: 'False', reason: 'Refused', message: told }
      })

      await updateObjectStatus(world, KIND, object, [fact])
      return undefined
    },
  }
}
