/** Applies the field rules to a tenant's request. A text field without a rule is denied. */
import { type DescField, type DescMessage, ScalarType, typeOf } from '@keelson/shared/fields'
import { OPEN_TO_TENANTS, sameData } from '@keelson/shared/model'
import { FIELD_RULES, type FieldRules, PLAIN_FIELDS, STORED_SPECS } from './field-rules.ts'
import { administratorOnly, type Field, type FieldRule, type Message, plain } from './references.ts'
import type { TenantScope } from './scope.ts'

/** Raises PERMISSION_DENIED, NOT_FOUND or ALREADY_EXISTS for the first field that is refused. */
export function checkRequest(
  method: string,
  request: Message,
  reach: TenantScope,
  rules: FieldRules = FIELD_RULES,
): void {
  function visit(type: DescMessage, message: Message, stored: Message | undefined, prefix: string) {
    if (sameData(message, stored)) return

    for (const descriptor of type.fields) {
      const field: Field = {
        path: `${prefix}${descriptor.name}`,
        value: valueIn(message, descriptor),
        storedValue: valueIn(stored, descriptor),
        message,
        stored,
        request,
        reach,
      }

      const rule = ruleFor(descriptor, rules) ?? administratorOnly
      if (rule !== 'nested') {
        rule(field)
      } else {
        for (const child of childrenOf(field)) visit(descriptor.message!, ...child)
      }
    }
  }

  const spec = request.spec && STORED_SPECS[method]?.(reach.part, request.name as string)
  visit(requestType(method), request, spec ? { spec } : undefined, '')
}

/** Fields in the requests of these methods that can hold a name and have no rule. */
export function fieldsWithoutRule(
  methods: readonly string[],
  rules: FieldRules = FIELD_RULES,
): readonly string[] {
  const types = new Set(methods.map(requestType))
  const missing: string[] = []
  for (const type of types) {
    for (const field of type.fields) {
      const rule = ruleFor(field, rules)
      if (rule === undefined) missing.push(`${type.name}.${field.localName}`)
      else if (rule === 'nested') types.add(field.message!)
    }
  }

  return missing
}

function requestType(method: string): DescMessage {
  return typeOf(`keelson.v1.${method}Request`)
}

function ruleFor(field: DescField, rules: FieldRules): FieldRule | 'nested' | undefined {
  const rule = rules[field.parent.name]?.[field.localName]
  if (rule) return rule
  if (OPEN_TO_TENANTS[field.parent.name]?.includes(field.localName)) return plain
  if (field.parent.name.endsWith('Request') && PLAIN_FIELDS.has(field.localName)) return plain
  if (field.fieldKind === 'map' || field.scalar === ScalarType.STRING) return undefined
  return field.message ? 'nested' : plain
}

function valueIn(message: Message | undefined, { localName, oneof }: DescField): unknown {
  if (!oneof) return message?.[localName]

  const choice = message?.[oneof.localName] as Message | undefined
  return choice?.$case === localName ? choice.value : undefined
}

type Child = readonly [message: Message, stored: Message | undefined, prefix: string]

/** The messages in a field, each with the stored message that it replaces. */
function childrenOf({ path, storedValue, value }: Field): readonly Child[] {
  if (!Array.isArray(value)) {
    // Omitting a message clears its fields, which is a change like any other.
    const message = value ?? (storedValue && {})
    return message ? [[message as Message, storedValue as Message | undefined, `${path}.`]] : []
  }

  const identityOf = (item: Message): unknown => item.name ?? item.virtualMachine ?? item
  const stored = (storedValue ?? []) as readonly Message[]
  return value.map((item: Message, index) => [
    item,
    stored.find((one) => sameData(identityOf(one), identityOf(item))),
    `${path}[${index}].`,
  ])
}
