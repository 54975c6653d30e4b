# Scans TCP ports 1 to LAST and one UDP port, and prints the result as JSON. The UDP port counts as closed if the host
# responds with an ICMP error, which makes the second send fail.
#   perl scan-ports.pl ADDRESS LAST UDP-PORT
use strict;
use Socket;

my ($address, $last, $udp_port) = @ARGV;
my @open = grep { socket(my $tcp, PF_INET, SOCK_STREAM, 0); connect($tcp, at($_)) } 1 .. $last;

socket(my $udp, PF_INET, SOCK_DGRAM, 0);
connect($udp, at($udp_port));
send($udp, '?', 0);
select(undef, undef, undef, 0.2);
my $is_open = defined send($udp, '?', 0) ? 'true' : 'false';
print '{"tcp":[', join(',', @open), "],\"udp\":$is_open}\n";

sub at { return pack_sockaddr_in($_[0], inet_aton($address)) }
