{{- if not .Values.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
stringData:
  api-key: {{ toJson .Values.apiKey }}
{{- end }}
