apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  annotations:
    cert-manager.io/cluster-issuer: {{ .Values.issuer }}
spec:
  tls:
    - hosts:
        - {{ .Values.host }}
      # cert-manager creates this Secret.
      secretName: {{ .Release.Name }}-tls
  rules:
    - host: {{ .Values.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ .Release.Name }}
                port:
                  name: http
