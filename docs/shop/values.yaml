# DNS name of the application.
host: shop.example.com

# ClusterIssuer of its certificate: cluster-ca, or letsencrypt.
issuer: cluster-ca

# A program that serves HTTP on port 8080, by tag or as NAME@DIGEST. The default answers with the name of its pod.
image: registry.k8s.io/e2e-test-images/agnhost:2.47
args: [serve-hostname, --port=8080]

# For a private registry: the name of a Secret with its login.
imagePullSecret: ""

# Number of pods. It depends on the load.
replicas:
  min: 2
  max: 5

# This needs metrics-server. If false, there are always `replicas.min` pods.
autoscaling: true

# The program gets it as the environment variable API_KEY.
apiKey: change-me

# To keep it out of Git, create a Secret with the key `api-key` yourself, and name it here.
existingSecret: ""
