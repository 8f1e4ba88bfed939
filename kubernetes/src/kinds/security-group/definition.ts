/** The CustomResourceDefinition and types of SecurityGroup. */
import {
  type AppObject,
  appDefinition,
  readyPath,
  type Schema,
  SECURITY_GROUPS,
} from '../apps-group/index.ts'
import type { Direction } from '../tenant/index.ts'

/** Security groups. */
export const KIND = SECURITY_GROUPS

/** An app, whose pods are meant. */
export interface AppReference {
  /** Defaults to the API group of apps. */
  readonly apiGroup?: string
  readonly kind: string
  readonly name: string
}

/** Ports of any protocol, by number or name; all if there are none. */
export interface PortRule {
  readonly ports?: readonly { readonly port?: string; readonly protocol?: string }[]
}

/** A domain, or a pattern of domains. */
export interface Domain {
  readonly matchName?: string
  readonly matchPattern?: string
}

/** Allowed inbound traffic. */
export interface IngressRule {
  readonly fromApp?: readonly AppReference[]
  readonly fromSG?: readonly string[]
  readonly fromCIDR?: readonly string[]
  readonly toPorts?: readonly PortRule[]
}

/** Allowed outbound traffic. */
export interface EgressRule {
  readonly toApp?: readonly AppReference[]
  readonly toSG?: readonly string[]
  readonly toCIDR?: readonly string[]
  readonly toFQDNs?: readonly Domain[]
  readonly toPorts?: readonly PortRule[]
}

export interface SecurityGroup extends AppObject {
  readonly spec: {
    readonly attachments?: readonly AppReference[]
    readonly ingress?: readonly IngressRule[]
    readonly egress?: readonly EgressRule[]
  }
  readonly status?: AppObject['status'] & {
    readonly members?: number
    /** Directions in which the network holds members to the rules. */
    readonly limits?: readonly Direction[]
    /** The apps that it holds. One that leaves stays here until it cannot open by leaving. */
    readonly attachments?: readonly AppReference[]
  }
}

/** Most characters of a label's value. */
const LABEL = 63

const APPS: Schema = {
  type: 'array',
  maxItems: 64,
  items: {
    type: 'object',
    required: ['kind', 'name'],
    properties: {
      apiGroup: {
        type: 'string',
        maxLength: LABEL,
        description: 'API group; defaults to the group of the managed apps.',
      },
      kind: {
        type: 'string',
        maxLength: LABEL,
        minLength: 1,
        description: 'Kind of the app or VM.',
      },
      name: {
        type: 'string',
        maxLength: LABEL,
        minLength: 1,
        description: 'Name of the app or VM.',
      },
    },
  },
}

const GROUPS: Schema = {
  type: 'array',
  maxItems: 64,
  items: { type: 'string', maxLength: LABEL, minLength: 1 },
}

const ADDRESSES: Schema = {
  type: 'array',
  maxItems: 256,
  items: {
    type: 'string',
    maxLength: 64,
    'x-kubernetes-validations': [
      { rule: 'isCIDR(self) || isIP(self)', message: 'must be a CIDR or an IP address' },
    ],
  },
}

const PORTS: Schema = {
  type: 'array',
  maxItems: 40,
  description: 'Ports that the rule allows; all if omitted.',
  items: {
    type: 'object',
    properties: {
      ports: {
        // Cilium takes no more.
        type: 'array',
        maxItems: 40,
        description: 'List of ports.',
        items: {
          type: 'object',
          properties: {
            port: {
              type: 'string',
              maxLength: 15,
              pattern: '^([1-9][0-9]{0,4}|[a-z0-9-]*[a-z][a-z0-9-]*)?$',
              description: 'Port number as a string, or a named container port; empty for all.',
              'x-kubernetes-validations': [
                {
                  rule: "!self.matches('^[0-9]+$') || int(self) <= 65535",
                  message: 'the port must be at most 65535',
                },
              ],
            },
            protocol: {
              type: 'string',
              maxLength: 4,
              pattern: '^([Tt][Cc][Pp]|[Uu][Dd][Pp]|[Ss][Cc][Tt][Pp]|[Aa][Nn][Yy])?$',
              description: 'TCP, UDP, SCTP or ANY (the default).',
            },
          },
        },
      },
    },
  },
}

const DOMAINS: Schema = {
  type: 'array',
  maxItems: 256,
  items: {
    type: 'object',
    properties: {
      matchName: { type: 'string', maxLength: 255, description: 'A domain.' },
      matchPattern: {
        type: 'string',
        maxLength: 255,
        description: 'Wildcard domain, such as *.example.org.',
      },
    },
    'x-kubernetes-validations': [
      {
        rule: "(has(self.matchName) && self.matchName != '') || (has(self.matchPattern) && self.matchPattern != '')",
        message: 'needs matchName or matchPattern',
      },
    ],
  },
}

function rules(description: string, properties: Readonly<Record<string, Schema>>): Schema {
  return { type: 'array', maxItems: 64, description, items: { type: 'object', properties } }
}

/** The CustomResourceDefinition. */
export const DEFINITION = appDefinition({
  kind: KIND,
  description:
    'Ingress and egress rules for the pods of apps and VMs. A direction without rules is unrestricted.',
  shortNames: ['sg'],
  columns: [
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Members', type: 'integer', jsonPath: '.status.members' },
    { name: 'Status', type: 'string', jsonPath: readyPath('message') },
  ],
  spec: {
    attachments: { ...APPS, description: 'Apps and VMs whose pods are its members.' },
    ingress: rules('Ingress rules. Each rule opens its ports to all of its sources.', {
      fromApp: { ...APPS, description: 'Apps and VMs of the namespace.' },
      fromSG: { ...GROUPS, description: 'Members of other security groups of the namespace.' },
      fromCIDR: { ...ADDRESSES, description: 'Addresses, such as 10.9.0.0/16.' },
      toPorts: PORTS,
    }),
    egress: rules('Egress rules. Each rule allows its ports on all of its destinations.', {
      toApp: { ...APPS, description: 'Apps and VMs of the namespace.' },
      toSG: { ...GROUPS, description: 'Members of other security groups of the namespace.' },
      toCIDR: { ...ADDRESSES, description: 'Addresses, such as 10.9.0.0/16.' },
      toFQDNs: { ...DOMAINS, description: 'Domain names. Requires Cilium.' },
      toPorts: PORTS,
    }),
  },
  status: {
    members: { type: 'integer', description: 'Number of member pods.' },
    limits: {
      type: 'array',
      items: { type: 'string' },
      description: 'Directions in which the rules are enforced.',
    },
    attachments: { ...APPS, description: 'Apps and VMs for which the rules are enforced.' },
  },
  rules: [
    {
      rule: `size(self.metadata.name) <= ${LABEL}`,
      message: `the name is used in a pod label, so it can have at most ${LABEL} characters`,
    },
  ],
})
