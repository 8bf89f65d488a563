//! The array of topics and their partitions in Produce, as flat lists whose allocations are reused.

use std::ops::RangeFrom;

use crate::field::{Field, Malformed, Reader, TopicId, Writer};

/// The versions of Produce and Fetch that have a topic's id in place of its name.
const WITH_IDS: RangeFrom<i16> = 13..;

/// A topic's name and its partitions begin where those of the topic before it end.
#[derive(Copy, Clone, Debug, PartialEq, Eq)]
struct Topic {
    id: TopicId,
    name_end: usize,
    partitions_end: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicList<P> {
    names: String,
    topics: Vec<Topic>,
    partitions: Vec<P>,
}

impl<P> Default for TopicList<P> {
    fn default() -> Self {
        TopicList { names: String::new(), topics: Vec::new(), partitions: Vec::new() }
    }
}

impl<P> TopicList<P> {
    pub fn clear(&mut self) {
        self.names.clear();
        self.topics.clear();
        self.partitions.clear();
    }

    pub fn push_topic(&mut self, name: &str, id: TopicId) {
        self.names.push_str(name);
        let (name_end, partitions_end) = (self.names.len(), self.partitions.len());
        self.topics.push(Topic { id, name_end, partitions_end });
    }

    /// Adds a partition to the last topic, if there is one.
    #[inline]
    pub fn push(&mut self, partition: P) {
        if let Some(last) = self.topics.last_mut() {
            self.partitions.push(partition);
            last.partitions_end += 1;
        }
    }

    /// The partitions of all topics.
    pub fn partitions(&self) -> &[P] {
        &self.partitions
    }

    pub fn partitions_mut(&mut self) -> &mut [P] {
        &mut self.partitions
    }

    /// Each topic's name, id and partitions.
    pub fn iter(&self) -> impl Iterator<Item = (&str, TopicId, &[P])> {
        let (mut name_at, mut partitions_at) = (0, 0);
        self.topics.iter().map(move |topic| {
            let name = self.names.get(name_at..topic.name_end).unwrap_or_default();
            let partitions = self.partitions.get(partitions_at..topic.partitions_end);
            (name_at, partitions_at) = (topic.name_end, topic.partitions_end);
            (name, topic.id, partitions.unwrap_or_default())
        })
    }

    /// Appends the topics of `next`. The first of them is joined to an equal last one here.
    pub fn append(&mut self, next: &TopicList<P>)
    where
        P: Clone,
    {
        for (at, (name, id, partitions)) in next.iter().enumerate() {
            let name_at = self.topics.iter().nth_back(1).map_or(0, |before| before.name_end);
            let last = self.topics.last().map(|last| (self.names.get(name_at..), last.id));
            if at > 0 || last != Some((Some(name), id)) {
                self.push_topic(name, id);
            }
            partitions.iter().for_each(|partition| self.push(partition.clone()));
        }
    }

    /// The addresses of the first name and of the first topic, for a prefetch.
    #[inline]
    pub fn addresses(&self) -> [*const u8; 2] {
        [self.names.as_ptr(), self.topics.as_ptr().cast()]
    }

    /// The bytes that the lists use.
    pub fn bytes(&self) -> usize {
        self.names.len() + size_of_val(&*self.topics) + size_of_val(&*self.partitions)
    }

    /// The bytes that they have allocated.
    pub fn heap_bytes(&self) -> usize {
        self.names.capacity()
            + self.topics.capacity() * size_of::<Topic>()
            + self.partitions.capacity() * size_of::<P>()
    }
}

impl<P: Field> TopicList<P> {
    /// Replaces the lists by those in `from`.
    pub(crate) fn read_over(&mut self, from: &mut Reader<'_>) -> Result<(), Malformed> {
        self.clear();
        for _ in 0..from.count()? {
            if from.has(WITH_IDS) {
                self.push_topic("", TopicId::read(from)?);
            } else {
                let name = from.text()?.ok_or_else(|| from.fault("must not be null"))?;
                self.push_topic(name, TopicId::default());
            }
            for _ in 0..from.count()? {
                self.push(P::read(from)?);
            }
            from.tagged(&mut |_, _| Ok(()))?;
        }
        Ok(())
    }
}

impl<P: Field> Field for TopicList<P> {
    fn read(from: &mut Reader<'_>) -> Result<Self, Malformed> {
        let mut list = TopicList::default();
        list.read_over(from).map(|()| list)
    }

    fn write(&self, to: &mut Writer) {
        to.count(self.topics.len());
        for (name, id, partitions) in self.iter() {
            write_topic(name, id, partitions.len(), to);
            partitions.iter().for_each(|partition| partition.write(to));
            to.tagged(&[]);
        }
    }
}

/// Writes the fields of a topic that precede its partitions.
pub(crate) fn write_topic(name: &str, id: TopicId, partitions: usize, to: &mut Writer) {
    if to.has(WITH_IDS) {
        id.write(to);
    } else {
        to.text(name);
    }
    to.count(partitions);
}
