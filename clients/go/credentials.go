// This file opens gRPC connections and loads their TLS certificates and bearer tokens.

package peerster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
)

// WithTLS returns a dial option that enables TLS. The directory must contain ca.pem, client.pem and client-key.pem,
// copied from the server's --tls directory. With a token, only ca.pem is required. An empty directory name
// disables TLS. The default is $PEERSTER_TLS.
func WithTLS(directory string) grpc.DialOption { return tlsOption{directory: directory} }

// WithToken returns a dial option that sends a bearer token from the server's --token-file with every call. If the
// token is empty, no token is sent. The default is the first token in the file named by $PEERSTER_TOKEN_FILE.
func WithToken(token string) grpc.DialOption { return tokenOption{token: token} }

type tlsOption struct {
	grpc.EmptyDialOption
	directory string
}

// tokenOption holds either a token or the path of a token file.
type tokenOption struct {
	grpc.EmptyDialOption
	token, file string
}

// credentialOptions converts WithTLS, WithToken and their environment variables to gRPC dial options. It fails with
// reason INVALID_CREDENTIALS.
func credentialOptions(options []grpc.DialOption) ([]grpc.DialOption, error) {
	directory, token, err := resolveCredentials(options)
	if err != nil {
		return nil, err
	}
	security := insecure.NewCredentials()
	if directory != "" {
		config, err := loadTLSConfig(directory, token != "")
		if err != nil {
			return nil, err
		}
		security = credentials.NewTLS(config)
	}
	resolved := []grpc.DialOption{grpc.WithTransportCredentials(security)}
	if token != "" {
		resolved = append(resolved, grpc.WithPerRPCCredentials(bearer(token)))
	}
	return resolved, nil
}

// resolveCredentials returns the TLS directory and the token. Options override environment variables.
func resolveCredentials(options []grpc.DialOption) (directory, token string, err error) {
	directory, file := os.Getenv("PEERSTER_TLS"), os.Getenv("PEERSTER_TOKEN_FILE")
	for _, option := range options {
		switch option := option.(type) {
		case tlsOption:
			directory = option.directory
		case tokenOption:
			token, file = option.token, option.file
		}
	}
	if file != "" {
		token, err = readToken(file)
	}
	return directory, token, err
}

// credentialsFor returns the dial options for a process that this client started, based on its ready line. They
// override the environment variables, which are meant for other servers.
func credentialsFor(ready map[string]any) []grpc.DialOption {
	directory, _ := ready["tls"].(string)
	file, _ := ready["tokenFile"].(string)
	if directory != "" {
		file = "" // The client certificate already has every scope.
	}
	return []grpc.DialOption{WithTLS(directory), tokenOption{file: file}}
}

// bearer sends a bearer token with every call.
type bearer string

func (token bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(token)}, nil
}

// RequireTransportSecurity returns false because a server on a loopback address may accept tokens without TLS.
func (bearer) RequireTransportSecurity() bool { return false }

// serverName is a name in every server certificate. The client verifies this name instead of the dialed address, so
// verification also succeeds through a tunnel or a container's port mapping.
const serverName = "peerster"

const copyAdvice = "copy ca.pem, client.pem and client-key.pem from the server's --tls directory"

// loadTLSConfig reads a client's certificate directory. A client with a token needs only ca.pem.
func loadTLSConfig(directory string, hasToken bool) (*tls.Config, error) {
	path := filepath.Join(directory, "ca.pem")
	authority, err := readFile(path, copyAdvice)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: serverName, MinVersion: tls.VersionTLS12}
	if !config.RootCAs.AppendCertsFromPEM(authority) {
		return nil, invalidCredentials(nil, "no certificate found in %s: %s", path, copyAdvice)
	}
	clientCertificate, err := readClientCertificate(filepath.Join(directory, "client.pem"), filepath.Join(directory, "client-key.pem"))
	if hasToken && errors.Is(err, fs.ErrNotExist) {
		return config, nil
	}
	// Always send the client certificate. With config.Certificates, Go sends it only if the server accepts its issuer,
	// so the server could not report what is wrong with it.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return clientCertificate, nil }
	return config, err
}

func readClientCertificate(certificatePath, keyPath string) (*tls.Certificate, error) {
	certificate, err := readFile(certificatePath, copyAdvice)
	if err != nil {
		return nil, err
	}
	key, err := readFile(keyPath, copyAdvice)
	if err != nil {
		return nil, err
	}
	clientCertificate, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, invalidCredentials(err, "cannot load %s with its key: %v; %s", certificatePath, err, copyAdvice)
	}
	return &clientCertificate, nil
}

// readToken returns the first token in a token file. Each line has an optional scope followed by a token, and "#"
// starts a comment.
func readToken(file string) (string, error) {
	content, err := readFile(file, "copy the server's --token-file")
	if err != nil {
		return "", err
	}
	for _, line := range strings.Split(string(content), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 0 {
			return words[len(words)-1], nil
		}
	}
	return "", invalidCredentials(nil, "no token found in %s", file)
}

func readFile(path, advice string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, invalidCredentials(err, "%s not found: %s", path, advice)
	}
	if err != nil {
		return nil, invalidCredentials(err, "%v; %s", err, advice)
	}
	return content, nil
}

func invalidCredentials(cause error, format string, args ...any) error {
	return &Error{Code: codes.InvalidArgument, Reason: ReasonInvalidCredentials, Message: fmt.Sprintf(format, args...), cause: cause}
}

// maxMessageBytes is the receive limit. Reports of large networks exceed gRPC's default of 4 MiB.
const maxMessageBytes = 64 << 20

// dial creates a connection that is established on the first call. The caller's options override the defaults.
func dial(address string, options []grpc.DialOption) (*grpc.ClientConn, error) {
	reconnect := backoff.DefaultConfig
	reconnect.BaseDelay, reconnect.MaxDelay = minBackoff, maxBackoff
	resolved, err := credentialOptions(options)
	if err != nil {
		return nil, err
	}
	defaults := []grpc.DialOption{
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: connectTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepAliveInterval, Timeout: keepAliveTimeout}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes)),
		grpc.WithNoProxy(), // Like the other clients, ignore $HTTPS_PROXY, which is meant for web traffic.
		grpc.WithChainUnaryInterceptor(explainDeadline),
	}
	connection, err := grpc.NewClient("passthrough:///"+address, slices.Concat(defaults, resolved, options)...)
	return connection, wrap(err)
}

// withTarget adds the metadata that routes a call to a node of a network. Empty names are omitted. Names are
// percent-encoded because metadata must be ASCII.
func withTarget(ctx context.Context, node, network string) context.Context {
	if node != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "peerster-node", url.PathEscape(node))
	}
	if network != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "peerster-network", url.PathEscape(network))
	}
	return ctx
}
