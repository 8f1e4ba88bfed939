/** The API reference, from the proto files and the golden files of the authorization tests. */
import { basename } from 'node:path'
import {
  type DescEnum,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  type DescService,
  ScalarType,
} from '@bufbuild/protobuf'
import { nestedTypes } from '@bufbuild/protobuf/reflect'
import { optionsOf } from '@keelson/shared/proto-options'
import { anchorOf, readText } from '../markdown.ts'
import { code, type Page, table } from './page.ts'
import type { Api } from './proto.ts'

const PACKAGE = 'keelson.v1.'
const clusterRoles = readRoles('coordinator/src/api/testdata/roles.txt')
const tenantRoles = readRoles('coordinator/src/api/tenancy/testdata/rules.txt')

type Named = DescEnum | DescMessage | DescService

/** An index, and one page per proto file. */
export function apiPages(api: Api): Page[] {
  const services = api.files.flatMap((file) => file.services)
  const typeFiles = api.files.filter((file) => file.services.length === 0)
  const index: Page = {
    path: 'api/README.md',
    title: 'API reference',
    source: 'proto/keelson/v1',
    blocks: [
      'Call the services of the package `keelson.v1` with a [gRPC client](../../how-to/automation/api-clients.md) or as [JSON over HTTP](../http-api.md). Each method lists the [roles](../../how-to/security/access-control.md) that can call it, and each field its [request limits](../limits.md#request-limits).',
      table(
        ['Service', 'Description'],
        services.map((one) => [linkTo(one), api.commentOf(one)]),
      ),
      '## Shared types',
      typeFiles.map((file) => `- [${file.proto.name}](${pageOf(file)})`).join('\n'),
    ],
  }

  return [index, ...api.files.map((file) => filePage(api, file))]
}

function filePage(api: Api, file: DescFile): Page {
  const types = [...nestedTypes(file)].filter(
    (one) => one.kind === 'message' || one.kind === 'enum',
  )

  return {
    path: `api/${pageOf(file)}`,
    title: file.proto.name,
    source: `proto/${file.proto.name}`,
    blocks: [
      ...file.services.flatMap((service) => [
        `## ${service.name}`,
        api.commentOf(service),
        ...service.methods.flatMap((method) => methodSection(api, method)),
      ]),
      '## Types',
      ...types.flatMap((type) => [
        `### ${nameOf(type)}`,
        api.commentOf(type),
        membersOf(api, type),
      ]),
    ],
  }
}

function methodSection(api: Api, method: DescMethod): string[] {
  const request = (method.proto.clientStreaming ? 'stream of ' : '') + linkTo(method.input)
  const response = (method.proto.serverStreaming ? 'stream of ' : '') + linkTo(method.output)
  return [
    `### ${method.name}`,
    api.commentOf(method),
    table(
      ['Request', 'Response', 'Cluster-wide roles', 'Tenant-scoped roles'],
      [[request, response, clusterRoles(method), tenantRoles(method)]],
    ),
  ]
}

function membersOf(api: Api, type: DescEnum | DescMessage): string {
  if (type.kind === 'enum') {
    return table(
      ['Value', 'Description'],
      type.values.map((one) => [code(one.name), api.commentOf(one)]),
    )
  }

  return table(
    ['Field', 'Type', 'Description'],
    type.fields.map((field) => [
      code(field.name),
      typeOf(field),
      [api.commentOf(field), ...constraintsOf(api, field)].join(' '),
    ]),
  )
}

function constraintsOf(api: Api, field: DescField): string[] {
  const { immutable, maxItems, maxKeyLength, maxLength, references, weakReference } =
    optionsOf(field)

  const unit = field.scalar === ScalarType.BYTES ? 'bytes' : 'characters'
  const limits = [
    maxItems && `${maxItems.toLocaleString('en')} entries`,
    maxKeyLength && `${maxKeyLength.toLocaleString('en')} characters per key`,
    maxLength && `${maxLength.toLocaleString('en')} ${unit}${maxItems ? ' per value' : ''}`,
  ].filter(Boolean)

  const target = api.files.flatMap((file) => file.messages).find(({ name }) => name === references)

  const sentences: string[] = []
  if (target) sentences.push(`References ${linkTo(target)}.`)
  if (weakReference) sentences.push('Removed when its target is deleted.')
  if (immutable) sentences.push('Cannot be updated.')
  if (limits.length > 0) sentences.push(`Request limit: ${limits.join(', ')}.`)
  return sentences
}

function typeOf(field: DescField): string {
  const named = field.message ?? field.enum
  const value = named ? linkTo(named) : ScalarType[field.scalar!].toLowerCase()
  if (field.fieldKind === 'map') {
    return `map of ${ScalarType[field.mapKey].toLowerCase()} to ${value}`
  }

  if (field.fieldKind === 'list') return `repeated ${value}`
  if (field.oneof) return `${value} (oneof ${code(field.oneof.name)})`
  return field.proto.proto3Optional ? `optional ${value}` : value
}

function nameOf({ typeName }: Named): string {
  return typeName.replace(PACKAGE, '')
}

function pageOf(file: DescFile): string {
  return `${basename(file.name).replaceAll('_', '-')}.md`
}

function linkTo(type: Named): string {
  if (!type.typeName.startsWith(PACKAGE)) return type.typeName
  return `[${nameOf(type)}](${pageOf(type.file)}#${anchorOf(nameOf(type))})`
}

/** Parses a golden file that lists "  Method: roles" under each service name. */
function readRoles(path: string): (method: DescMethod) => string {
  const roles = new Map<string, string>()
  for (const [, service, lines = ''] of readText(path).matchAll(/^(\S+)\n((?: {2}.*\n)+)/gm)) {
    for (const [, method, allowed = ''] of lines.matchAll(/(\w+): (.*)/g)) {
      roles.set(`${service}/${method}`, allowed)
    }
  }

  return ({ name, parent }) => {
    const allowed = roles.get(`${parent.typeName}/${name}`)
    // A new method reaches the golden file only after `make gen` and `make golden`.
    if (allowed === undefined) return 'unknown'
    return allowed.includes('anybody') ? 'no token needed' : allowed.replace('nobody', 'none')
  }
}
