import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/**
 * Kafka 4's consumer with group.protocol=consumer. The argument is the list of brokers. Each step prints "ok STEP".
 * For a fault it prints "waiting for FAULT", and goes on after a line on standard input.
 */
public class ConsumerProtocol {
    static final int PARTITIONS = 6;
    static final Duration PATIENCE = Duration.ofSeconds(90);
    static final BufferedReader stdin = new BufferedReader(new InputStreamReader(System.in));
    /** All open members. One thread polls them in turn. */
    static final List<Member> members = new ArrayList<>();
    /** The values written to "orders", and those that the group "billing" has read. */
    static final List<String> written = new ArrayList<>(), billed = new ArrayList<>();

    static String bootstrap;
    static Admin admin;

    static final class Member implements ConsumerRebalanceListener {
        final KafkaConsumer<String, String> consumer;
        final List<String> read;

        Member(String group, List<String> read, String... settings) {
            Map<String, Object> config = config(settings);
            config.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
            config.putIfAbsent("group.protocol", "consumer");
            this.consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
            this.read = read;
            members.add(this);
        }

        Member subscribe(String topic) {
            consumer.subscribe(List.of(topic), this);
            return this;
        }

        int owns() { return consumer.assignment().size(); }

        void close() {
            members.remove(this);
            consumer.close();
        }

        @Override public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

        @Override public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        @Override public void onPartitionsLost(Collection<TopicPartition> partitions) {
            check(partitions.isEmpty(), "a member was fenced, and lost " + partitions);
        }
    }

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        admin = Admin.create(config());
        create("orders");
        shareByName();
        survive("kill");
        survive("restart");
        refuseClassicMember();
        closeAll();
        keepStaticPartitions();
        followPattern();
        refuseBadSettings();
        copyInTransactions();
        admin.close();
    }

    static void shareByName() throws Exception {
        Member first = new Member("billing", billed).subscribe("orders");
        until("one member owns all", () -> first.owns() == PARTITIONS);
        bill();
        new Member("billing", billed).subscribe("orders");
        Member third = new Member("billing", billed).subscribe("orders");
        until("three members share", () -> eachOwns(2));
        bill();
        third.close();
        until("two members share", () -> eachOwns(3));
        bill();
        check(describe("billing").type() == GroupType.CONSUMER, "the group is " + describe("billing"));
        ok("names");
    }

    /** The members keep their partitions and their epoch, and the group its offsets. */
    static void survive(String fault) throws Exception {
        ConsumerGroupDescription before = describe("billing");
        System.out.println("waiting for " + fault + " of broker " + before.coordinator().id());
        stdin.readLine();
        bill();
        ConsumerGroupDescription after = describe("billing");
        check(after.groupEpoch().equals(before.groupEpoch()) && Set.copyOf(after.members()).equals(Set.copyOf(before.members())),
                "the group was " + before + ", and is " + after);
        ok(fault);
    }

    static void refuseClassicMember() throws Exception {
        refused(InconsistentGroupProtocolException.class, new Member("billing", billed, "group.protocol=classic").subscribe("orders"));
        ok("classic");
    }

    static void keepStaticPartitions() throws Exception {
        Callable<Member> instance = () -> new Member("static", new ArrayList<>(), "group.instance.id=a", "group.remote.assignor=range").subscribe("orders");
        Member first = instance.call();
        new Member("static", new ArrayList<>(), "group.instance.id=b", "group.remote.assignor=range").subscribe("orders");
        until("two instances share", () -> eachOwns(3));
        refused(UnreleasedInstanceIdException.class, instance.call());

        Set<TopicPartition> owned = first.consumer.assignment();
        Optional<Integer> epoch = describe("static").groupEpoch();
        first.close();
        Member second = instance.call();
        until("the instance has its partitions again", () -> second.consumer.assignment().equals(owned));
        check(describe("static").groupEpoch().equals(epoch), "the instance's return caused a rebalance");

        closeAll();
        admin.removeMembersFromConsumerGroup("static", new RemoveMembersFromConsumerGroupOptions()).all().get();
        check(describe("static").members().isEmpty(), "the group is " + describe("static"));
        ok("static");
    }

    static void followPattern() throws Exception {
        create("events-1");
        Member member = new Member("events", new ArrayList<>());
        member.consumer.subscribe(new SubscriptionPattern("events-\\d"), member);
        until("the member owns the first topic", () -> member.owns() == PARTITIONS);
        create("events-2");
        create("events-other");
        until("it owns the new topic", () -> member.owns() == 2 * PARTITIONS);
        admin.createPartitions(Map.of("events-1", NewPartitions.increaseTo(PARTITIONS + 1))).all().get();
        until("it owns the new partition", () -> member.owns() == 2 * PARTITIONS + 1);
        admin.deleteTopics(List.of("events-1")).all().get();
        until("it gives up the deleted topic", () -> member.owns() == PARTITIONS);
        closeAll();
        ok("pattern");
    }

    static void refuseBadSettings() throws Exception {
        refused(UnsupportedAssignorException.class, new Member("bad", new ArrayList<>(), "group.remote.assignor=other").subscribe("orders"));
        Member member = new Member("bad", new ArrayList<>());
        member.consumer.subscribe(new SubscriptionPattern("("));
        refused(InvalidRegularExpression.class, member);
        ok("refusals");
    }

    /** The first copier aborts and the second commits, so each record is copied once. */
    static void copyInTransactions() throws Exception {
        create("copies");
        for (boolean commits : List.of(false, true)) {
            Member copier = new Member("copier", new ArrayList<>()).subscribe("orders");
            until("the copier reads all", () -> copier.read.size() == written.size());
            Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
            for (TopicPartition p : copier.consumer.assignment()) offsets.put(p, new OffsetAndMetadata(copier.consumer.position(p)));
            try (Producer<String, String> producer = producer("transactional.id=copier")) {
                producer.initTransactions();
                producer.beginTransaction();
                for (String value : copier.read) producer.send(new ProducerRecord<>("copies", value, value));
                producer.sendOffsetsToTransaction(offsets, copier.consumer.groupMetadata());
                producer.flush();
                if (commits) producer.commitTransaction();
                else producer.abortTransaction();
            }
            closeAll();
        }
        until("the copier's offsets are committed", () -> committed("copier") == written.size());
        Member auditor = new Member("auditor", new ArrayList<>(), "isolation.level=read_committed").subscribe("copies");
        awaitAllOnce(auditor.read);
        closeAll();
        ok("transactions");
    }

    /** Writes to each partition of "orders", and has the members read and commit that. */
    static void bill() throws Exception {
        try (Producer<String, String> producer = producer()) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                String value = "order " + written.size();
                producer.send(new ProducerRecord<>("orders", partition, null, value)).get();
                written.add(value);
            }
        }
        awaitAllOnce(billed);
        for (Member m : members) m.consumer.commitSync();
        check(committed("billing") == written.size(), "the group has committed " + committed("billing") + " of " + written.size());
    }

    static void awaitAllOnce(List<String> read) throws Exception {
        until("all records are read", () -> read.containsAll(written));
        check(read.size() == written.size(), "records were read twice: " + read);
    }

    static void refused(Class<? extends KafkaException> want, Member member) throws Exception {
        try {
            until("a member gets " + want.getSimpleName(), () -> false);
        } catch (KafkaException e) {
            if (!want.isInstance(e) && !want.isInstance(e.getCause())) throw e;
        }
        member.close();
    }

    static void until(String what, Callable<Boolean> done) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!done.call()) {
            check(System.nanoTime() < deadline, "not within " + PATIENCE + ": " + what);
            for (Member m : members) m.consumer.poll(Duration.ofMillis(20)).forEach(r -> m.read.add(r.value()));
        }
    }

    static boolean eachOwns(int partitions) { return members.stream().allMatch(m -> m.owns() == partitions); }

    static void closeAll() { List.copyOf(members).forEach(Member::close); }

    static ConsumerGroupDescription describe(String group) throws Exception {
        return admin.describeConsumerGroups(List.of(group)).all().get().get(group);
    }

    static long committed(String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get().values().stream().mapToLong(OffsetAndMetadata::offset).sum();
    }

    static void create(String topic) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, Optional.of(PARTITIONS), Optional.empty()))).all().get();
    }

    static Producer<String, String> producer(String... settings) {
        return new KafkaProducer<>(config(settings), new StringSerializer(), new StringSerializer());
    }

    static Map<String, Object> config(String... settings) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        for (String setting : settings) config.put(setting.split("=")[0], setting.split("=")[1]);
        return config;
    }

    static void check(boolean holds, String otherwise) {
        if (!holds) throw new AssertionError(otherwise);
    }

    static void ok(String step) { System.out.println("ok " + step); }
}
