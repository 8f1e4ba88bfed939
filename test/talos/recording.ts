/** Stores what the real Talos API has answered. */
import { readFile, writeFile } from 'node:fs/promises'
import { StateService } from '@keelson/shared/talos-api'
import { parse, stringify } from 'yaml'
import type { TalosConnection } from '../../cli/src/talos/index.ts'
import { hasType, RESOURCE_TYPES } from './definitions.ts'
import type { Resource } from './fake-node.ts'
import { GUEST_VERSION } from './guest/config.ts'

const ANSWERS = new URL('recorded/answers.yaml', import.meta.url)
const RESOURCES = new URL('recorded/resources.yaml', import.meta.url)

function record(file: URL, value: object): Promise<void> {
  const header = `# Recorded from Talos ${GUEST_VERSION} by real-api.test.ts.\n`
  return writeFile(file, header + stringify(value, { aliasDuplicateObjects: false }))
}

/** Stores the result of `probeApi`. */
export function recordAnswers(answers: object): Promise<void> {
  return record(ANSWERS, answers)
}

/** What `probeApi` got from the real API. */
export async function readRecordedAnswers(): Promise<object> {
  return parse(await readFile(ANSWERS, 'utf8'))
}

/** Stores the resources that Keelson reads, except the machine configuration with its secrets. */
export async function recordResources(talos: TalosConnection): Promise<void> {
  const resources: Resource[] = []
  for (const type of RESOURCE_TYPES.filter((one) => hasType(GUEST_VERSION, one))) {
    for (const namespace of ['hardware', 'network', 'runtime']) {
      for (const { resource } of await talos.collect(StateService.list, { namespace, type })) {
        const metadata = { namespace, type, id: resource!.metadata!.id }
        resources.push({ metadata, spec: parse(resource!.spec!.yamlSpec) })
      }
    }
  }

  await record(RESOURCES, resources)
}

/** The resources of the real node. */
export async function readRecordedResources(): Promise<Resource[]> {
  return parse(await readFile(RESOURCES, 'utf8'))
}
