/** The Ingress app in real pods, with real clients. */
import { describe } from 'vitest'
import { useTenant } from './apps/suite.ts'
import { ingressTests } from './services/ingress.ts'

describe('Ingress', () => ingressTests(useTenant(), 'traefik'))
