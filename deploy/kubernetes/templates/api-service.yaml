{{- if .Values.coordinator.addresses }}
# A standby coordinator forwards clients' calls to the leader.
apiVersion: v1
kind: Service
metadata:
  name: keelson-api
  namespace: keelson
spec:
  type: NodePort
  selector:
    app.kubernetes.io/name: keelson-coordinator
  ports:
    - { name: grpc, port: 7443, nodePort: 30443 }
{{- end }}
